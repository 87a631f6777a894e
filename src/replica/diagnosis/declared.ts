/** Lists mutes and expectations. */

import { listExpectations, listMutes } from "../../state/index.js";
import { reading } from "../kernel/calls/call.js";
import { needing } from "../kernel/calls/operation.js";
import { pageFor, seenBy } from "../kernel/calls/visibility.js";
import { anyUser } from "../kernel/permissions/operation-permissions.js";
import type { Finding } from "./findings/finding.js";

const DEFAULT_SHOWN = 1_000;

/** The start of a `muteKey` about a name that has a prefix: the subject and the name's length. */
const NAMED_MUTE = /^(?!member )([a-z]+) (\d+) /;

/** Replaces the prefix `from` of the name in a cursor with `to`. */
function movedCursor(cursor: string, from: string, to: string): string {
  const [head, subject, length] = NAMED_MUTE.exec(cursor) ?? [];
  if (head === undefined) return cursor;
  const rest = cursor.slice(head.length + from.length);
  return `${subject} ${Number(length) - from.length + to.length} ${to}${rest}`;
}

const mutes = reading<"diagnosis.mutes">((call, params) => {
  const { core } = call;
  const { namespace = "" } = call.context;
  const { limit = DEFAULT_SHOWN } = params;
  const after = movedCursor(params.after ?? "", "", namespace);
  const sees = seenBy(call);
  const wallMs = core.wall.nowMs();
  const page = listMutes(core.machine.state, { after, limit, wallMs }, ({ subject, name }) =>
    sees({ kind: subject, name }),
  );
  const shown = page.mutes.map(({ subject, name, code, by, why, untilWallMs }) => ({
    kind: subject,
    name,
    ...(code === "" ? {} : { code: code as Finding["code"] }),
    ...(by === "" ? {} : { by }),
    why,
    endsInMs: Math.ceil(untilWallMs - wallMs),
  }));
  return {
    mutes: shown,
    ...(page.next === null ? {} : { next: movedCursor(page.next, namespace, "") }),
  };
});

const expectations = reading<"diagnosis.expectations">(
  (call, { kind, after = "", limit = DEFAULT_SHOWN }) => {
    const { items, more } = pageFor(call, { after, limit }, place => {
      const { namespace: prefix = "" } = call.context;
      const page = listExpectations(call.core.machine.state, kind, { prefix, ...place });
      return { items: page.found, more: page.more };
    });
    const shown = items.map(({ name, holdMs, waitMs, permanent }) => ({
      name,
      ...(holdMs === 0 ? {} : { holdMs }),
      ...(waitMs === 0 ? {} : { waitMs }),
      ...(permanent ? { permanent } : {}),
    }));
    return { expectations: shown, more };
  },
);

/** The lists omit the names that the caller may not see. */
export const DECLARED_OPERATIONS = {
  "diagnosis.mutes": needing<"diagnosis.mutes">(anyUser, mutes),
  "diagnosis.expectations": needing<"diagnosis.expectations">(anyUser, expectations),
};
