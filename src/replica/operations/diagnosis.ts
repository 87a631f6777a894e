/** The diagnosis operations. They read this node's own state, so they work without a leader. */

import {
  lockFacts,
  NEED,
  type Permissions,
  permissionsOf,
  type Refusal,
} from "../../state/index.js";
import { anyUser, seeing } from "../access/operation-permissions.js";
import type { Diagnosed } from "../diagnosis/diagnosis.js";
import { explain } from "../diagnosis/explain.js";
import type { Finding } from "../diagnosis/finding.js";
import { reserveOf } from "../diagnosis/member-findings.js";
import { findNames } from "../diagnosis/names.js";
import { overloaded } from "../failure.js";
import { type Handler, isRefusal, type PendingCall, withState } from "./call.js";
import { needing, type Operations } from "./operation.js";
import { type Page, type Place, visiblePage } from "./visible-page.js";

const DEFAULT_SHOWN = 100;
const DEFAULT_MATCHES = 20;

type AnyCall = Pick<PendingCall<"diagnosis.list">, "core" | "caller" | "fail">;

/** Whether the caller may see something of this kind and name. */
export type Sees = (subject: { readonly kind: string; readonly name: string }) => boolean;

/** Returns the permissions that limit what the caller sees, or null if it sees everything. */
function limitsOf({
  core,
  caller,
}: Pick<AnyCall, "core" | "caller">): Permissions | Refusal | null {
  const { machine } = core;
  if (machine.access.mode !== "on") return null;
  const permissions = permissionsOf(machine.state, caller);
  return isRefusal(permissions) || !permissions.hasAll ? permissions : null;
}

/** Members are shown to every user, as `cluster.members` does. */
export function seenBy(call: Pick<AnyCall, "core" | "caller">): Sees {
  const permissions = limitsOf(call);
  if (permissions === null) return () => true;
  if (isRefusal(permissions)) return () => false;
  return ({ kind, name }) =>
    kind === "cluster" || kind === "member" || permissions.name(NEED.see, name) === null;
}

/** Reads a page of a list by name. With `onlyVisible` it omits what the caller may not see. */
export function pageFor<Item extends { readonly name: string }>(
  call: Pick<AnyCall, "core" | "caller">,
  { onlyVisible, ...place }: Place & { readonly onlyVisible: boolean | undefined },
  read: (place: Place) => Page<Item>,
): Page<Item> {
  if (onlyVisible !== true) return read(place);
  const permissions = limitsOf(call);
  if (permissions !== null && isRefusal(permissions)) return { items: [], more: false };
  return visiblePage(place, permissions, read);
}

/** Runs `read` on this node's state, once quick calls have had their turn. */
const asLongRead = (call: AnyCall, read: () => void): void =>
  withState(call, { consistency: "serializable" }, read, true);

/**
 * `use` runs as a long read: it may search all names of the survey, and any number of calls may
 * have waited for the same survey.
 */
export function withSurvey(call: AnyCall, use: (diagnosed: Diagnosed) => void): void {
  call.core.diagnosis.latest(diagnosed => {
    if (diagnosed === null) call.fail(overloaded("surveys", 1));
    else asLongRead(call, () => use(diagnosed));
  });
}

export const list: Handler<"diagnosis.list"> = (call, { limit = DEFAULT_SHOWN }) =>
  withSurvey(call, ({ findings, takenMs, isPartial }) => {
    const { core } = call;
    const seen = findings.filter(seenBy(call));
    call.succeed({
      findings: seen.slice(0, limit),
      total: seen.length,
      cluster: reserveOf(core.diagnosis.cluster()),
      checkedMs: Math.max(0, core.time.nowMs() - takenMs),
      ...(isPartial ? { isPartial } : {}),
      ...core.diagnosis.lastKnown(),
    });
  });

export const explainName: Handler<"diagnosis.explain"> = (call, { name }) =>
  withSurvey(call, diagnosed => {
    const { core } = call;
    // The leader's replies for many calls may arrive together, so the search waits its turn again.
    core.lastKeepAlives.of(leasesOf(call, name), lastKeepAlives =>
      asLongRead(call, () => {
        const found = explain(core, { name, diagnosed, lastKeepAlives, sees: seenBy(call) });
        call.succeed({ ...found, ...core.diagnosis.lastKnown() });
      }),
    );
  });

function leasesOf({ core }: AnyCall, name: string): string[] {
  const { holder } = lockFacts(core.machine.state, name);
  return holder === undefined ? [] : [holder.lease];
}

export const find: Handler<"diagnosis.find"> = (call, { text, limit = DEFAULT_MATCHES }) =>
  withSurvey(call, diagnosed => {
    const found = findNames(diagnosed, text, limit + 1, seenBy(call));
    call.succeed({ matches: found.slice(0, limit), more: found.length > limit });
  });

export type { Finding };

export const DIAGNOSIS_OPERATIONS: Operations<"diagnosis"> = {
  "diagnosis.list": needing(anyUser, list),
  "diagnosis.explain": needing(seeing, explainName),
  "diagnosis.find": needing(anyUser, find),
};
