/**
 * Applies `kv.delete` to one key or a range. Deleting the key of a lock request ends the request
 * with the cause `deleted`.
 */
import { overBudget } from "../../kernel/apply-context.js";
import type { CommandOf } from "../../kernel/command/command.js";
import { type CommandResult, refuse } from "../../kernel/command/result.js";
import { type InSteps, inSteps, type Steps } from "../../kernel/steps.js";
import { FREE_CHANGES, WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { arePlain } from "./bulk.js";
import { checkConditions, checkPrevRecordsFit, invalid } from "./check.js";
import { isSkipped, Plan } from "./plan.js";
import { type KvRecord, viewOf } from "./record.js";
import { finishByRemoving } from "./remove.js";
import { boundsOf } from "./scan.js";
import { removePlain } from "./write.js";

export function applyDelete(
  state: ReplicatedState,
  command: CommandOf<"kv.delete">,
): CommandResult | InSteps {
  if ("key" in command.span) return deleteOne(state, command, command.span.key);
  return inSteps(deleteRange(state, command));
}

export function applyDeleteUnchanged(
  state: ReplicatedState,
  { key, since }: CommandOf<"kv.deleteUnchanged">,
): CommandResult | InSteps {
  const isChanged = (state.kv.get(key)?.modRevision ?? 0) > since;
  if (isChanged) return refuse("CONDITION_FAILED", { revision: state.revision });
  return deleteOne(state, { kind: "kv.delete", span: { key } }, key);
}

function* deleteRange(
  state: ReplicatedState,
  command: CommandOf<"kv.delete">,
): Steps<CommandResult> {
  const { prevExist, prevRevision, prevValue, span } = command;
  if (prevRevision !== undefined) return invalid("prevRevision");
  if (prevValue !== undefined) return invalid("prevValue");
  const { from, to } = boundsOf(span);
  const first = prevExist === undefined ? undefined : state.kv.firstKey(from, to);
  const refused = checkConditions(
    state,
    command,
    first === undefined ? undefined : state.kv.get(first),
  );
  if (refused !== null) return refused;
  if (state.applying.allowsOnlyFreeWork && state.kv.count(from, to) > FREE_CHANGES)
    return overBudget();
  const plain = plainRecords(state, from, to);
  if (plain !== null) return yield* deletePlain(state, command, plain);
  const plan = new Plan(state);
  const result = yield* plan.delete(span, command.prev === true, command.skipsLocks === true);
  if (result.kind === "refused") return plan.abandon(result);
  const failed = plan.check(null) ?? state.applying.take(plan.work);
  if (failed !== null) return plan.abandon(failed);
  if (!plan.writes) return { ...result, revision: state.revision };
  yield* plan.commit();
  return result;
}

/**
 * Returns all records of a range, or null if the range contains a lock request or too many keys.
 */
function plainRecords(
  { kv, limits }: ReplicatedState,
  from: string,
  to: string | null,
): readonly KvRecord[] | null {
  if (kv.count(from, to) > limits.maxKeysPerCommand) return null;
  const found = kv.values(from, to);
  return arePlain(found) ? found : null;
}

/**
 * Deletes plain keys without making a plan. Such deletes have no cascade, and planning would double
 * their cost.
 */
function* deletePlain(
  state: ReplicatedState,
  command: CommandOf<"kv.delete">,
  found: readonly KvRecord[],
): Steps<CommandResult> {
  const wantsPrev = command.prev === true;
  const tooLarge = wantsPrev ? checkPrevRecordsFit(state, found) : null;
  if (tooLarge !== null) state.applying.waste(found.length * WORK.record);
  const failed = tooLarge ?? state.applying.take(found.length * WORK.change);
  if (failed !== null) return failed;
  const revision = found.length === 0 ? state.revision : state.beginWrite();
  yield* removePlain(state, found);
  const result = { kind: "delete", deleted: found.length, revision } as const;
  return wantsPrev ? { ...result, prev: found.map(record => viewOf(record)) } : result;
}

function deleteOne(
  state: ReplicatedState,
  command: CommandOf<"kv.delete">,
  key: string,
): CommandResult | InSteps {
  const record = state.kv.get(key);
  const refused = checkConditions(state, command, record);
  if (refused !== null) return refused;
  if (record === undefined) {
    const none = { kind: "delete", deleted: 0, revision: state.revision } as const;
    return command.prev === true ? { ...none, prev: [] } : none;
  }
  if (isSkipped(state, record, command.skipsLocks === true)) {
    return { kind: "delete", deleted: 0, revision: state.revision, locksSkipped: 1 };
  }
  const tied = state.hooks.checkEnding(state, record);
  if (tied !== null) return tied;
  const revision = state.beginWrite();
  const result = { kind: "delete", deleted: 1, revision } as const;
  const shown = command.prev === true ? { ...result, prev: [viewOf(record)] } : result;
  return finishByRemoving(state, record, { cause: "deleted" }, shown);
}
