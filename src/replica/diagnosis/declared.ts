/** Lists mutes and expectations. */
import { listExpectations, listMutes } from "../../state/index.js";
import { reading } from "../kernel/calls/call.js";
import { needing } from "../kernel/calls/operation.js";
import { seeingAll } from "../kernel/permissions/operation-permissions.js";
import type { Finding } from "./findings/finding.js";

const DEFAULT_SHOWN = 1_000;

const mutes = reading<"diagnosis.mutes">(({ core }, { after = "", limit = DEFAULT_SHOWN }) => {
  const wallMs = core.wall.nowMs();
  const page = listMutes(core.machine.state, after, limit, wallMs);
  const shown = page.mutes.map(({ subject, name, code, by, why, untilWallMs }) => ({
    kind: subject,
    name,
    ...(code === "" ? {} : { code: code as Finding["code"] }),
    ...(by === "" ? {} : { by }),
    why,
    endsInMs: Math.ceil(untilWallMs - wallMs),
  }));
  return { mutes: shown, ...(page.next === null ? {} : { next: page.next }) };
});

const expectations = reading<"diagnosis.expectations">(
  ({ core }, { kind, after = "", limit = DEFAULT_SHOWN }) => {
    const { found, more } = listExpectations(core.machine.state, kind, after, limit);
    const shown = found.map(({ name, holdMs, waitMs, permanent }) => ({
      name,
      ...(holdMs === 0 ? {} : { holdMs }),
      ...(waitMs === 0 ? {} : { waitMs }),
      ...(permanent ? { permanent } : {}),
    }));
    return { expectations: shown, more };
  },
);

/** The lists contain the names of all users, so the caller must be allowed to see every name. */
export const DECLARED_OPERATIONS = {
  "diagnosis.mutes": needing<"diagnosis.mutes">(
    (_, permissions) => seeingAll({}, permissions),
    mutes,
  ),
  "diagnosis.expectations": needing<"diagnosis.expectations">(
    (_, permissions) => seeingAll({}, permissions),
    expectations,
  ),
};
