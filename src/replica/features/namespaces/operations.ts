/** Counts and deletes the objects of the caller's namespace. */

import { plural, type ResultOf } from "holdfast-protocol";
import {
  type NamespaceSurvey,
  NEED,
  type Need,
  namespaceEnd,
  namespaceOf,
  surveyNamespace,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { type Handler, type PendingCall, readInSteps } from "../../kernel/calls/call.js";
import { needing, type Operations } from "../../kernel/calls/operation.js";
import { denialOfCall } from "../../kernel/permissions/authorize.js";
import { anyUser } from "../../kernel/permissions/operation-permissions.js";
import { invalid } from "../../kernel/results/failure.js";
import { parseCursor, startOf } from "./cursor.js";
import { Page } from "./page.js";
import { type Calls, type Obstacle, runStages, STAGES } from "./stages.js";

type Call = PendingCall<"namespace.inspect"> | PendingCall<"namespace.clear">;

/** The counts include the keys, which a user who may only lock or work must not learn about. */
const COUNTING: Need = { verb: "read", bits: NEED.read.bits | NEED.write.bits };

/** Returns the prefix of the call's namespace, or fails the call and returns null. */
function prefixOf(call: Call): string | null {
  const { namespace: prefix } = call.context;
  if (prefix !== undefined) {
    call.audited = { ...call.params, prefix };
    return prefix;
  }
  const message = `${call.operation} needs a namespace; add /ns/NAME to the endpoint`;
  call.fail(invalid("namespace", message));
  return null;
}

/** The permission depends on the namespace, which is not among the parameters. */
const denial = ({ core, caller, operation }: Call, need: Need, prefix: string): Failure | null =>
  denialOfCall({
    core,
    caller,
    operation,
    params: { prefix },
    permission: (_, permissions) =>
      permissions.span(need, { from: prefix, to: namespaceEnd(prefix) }),
  });

const surveyFor = ({ core }: Call, prefix: string) =>
  surveyNamespace(core.machine.state, prefix, core.wall.nowMs(), lease =>
    core.mayEndLease(prefix, lease),
  );

function* inspection(
  call: Call,
  prefix: string,
): Generator<void, ResultOf<"namespace.inspect"> | Failure, undefined> {
  const denied = denial(call, COUNTING, prefix);
  if (denied !== null) return denied;
  const { counts, inUse } = yield* surveyFor(call, prefix);
  return { namespace: namespaceOf(prefix), counts, inUse };
}

const inspect: Handler<"namespace.inspect"> = call => {
  const prefix = prefixOf(call);
  if (prefix !== null) readInSteps(call, inspection(call, prefix));
};

function* surveyed(call: Call, page: Page): Calls<NamespaceSurvey> {
  const steps = surveyFor(call, page.prefix);
  page.isSurveying = true;
  let next = steps.next();
  for (; next.done !== true; next = steps.next()) yield null;
  page.isSurveying = false;
  return next.value;
}

/** The first page looks for everything that would stop the deletion halfway. */
function* clearing(call: PendingCall<"namespace.clear">, page: Page): Calls<Failure | null> {
  const { prefix, force } = page;
  const denied = denial(call, NEED.write, prefix);
  if (denied !== null) return denied;
  if (call.params.cursor === undefined) {
    const { inUse, hasSettings, tiedLock } = yield* surveyed(call, page);
    const missing = hasSettings ? denial(call, NEED.configure, prefix) : null;
    if (missing !== null) return missing;
    if (tiedLock !== null) return blocked(prefix, { kind: "tiedLock", name: tiedLock }, inUse);
    if (!force && usesOf(inUse).length > 0) return blocked(prefix, { kind: "inUse" }, inUse);
  }
  const obstacle = yield* runStages(page);
  if (obstacle === null) return null;
  return blocked(prefix, obstacle, (yield* surveyed(call, page)).inUse);
}

type InUse = NamespaceSurvey["inUse"];

const usesOf = ({ locks, runs, claims, workers }: InUse): string[] =>
  Object.entries({
    "held lock": locks,
    "running job": runs,
    "claimed item": claims,
    "partition worker": workers,
  }).flatMap(([noun, count]) => (count === 0 ? [] : [plural(count, noun)]));

const blocked = (prefix: string, obstacle: Obstacle, inUse: InUse): Failure => ({
  code: "NAMESPACE_IN_USE",
  message: `namespace ${namespaceOf(prefix)} is in use: ${explained(prefix, obstacle, inUse)}`,
  details: inUse,
});

function explained(prefix: string, obstacle: Obstacle, inUse: InUse): string {
  const name = "name" in obstacle ? obstacle.name.slice(prefix.length) : "";
  switch (obstacle.kind) {
    case "inUse":
      return `it has ${usesOf(inUse).join(", ") || "a program at work"}; stop the programs that use it, or clear it with force`;
    case "outrun":
      return "programs create objects faster than they are deleted; stop the programs and retry";
    case "busySequence":
      return `a program keeps allocating numbers of sequence ${name}; stop the program and retry`;
    case "tiedLock":
      return `ending a request for lock ${name} could also end a lock, key or claim outside the namespace; retry when the request has ended, or stop the program that made it`;
  }
}

const clear: Handler<"namespace.clear"> = (call, { cursor }) => {
  const prefix = prefixOf(call);
  if (prefix === null) return;
  const position = cursor === undefined ? startOf(0) : parseCursor(cursor, STAGES.length);
  if (position === null) {
    call.fail(invalid("cursor", "cursor is not from a result of namespace.clear; omit it"));
    return;
  }
  const page = new Page(call, prefix, position);
  page.run(clearing(call, page));
};

/** The handlers check the permissions for the prefix. */
export const NAMESPACE_OPERATIONS: Operations<"namespace"> = {
  "namespace.inspect": needing(anyUser, inspect),
  "namespace.clear": needing(anyUser, clear),
};
