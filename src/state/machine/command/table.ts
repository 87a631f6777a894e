/**
 * Combines the command declarations of all features, and uses the declarations to dispatch
 * commands.
 */

import { ACCESS, ACCESS_RESULTS, APPLY_ACCESS } from "../../core/access/declarations.js";
import { permissionsOf } from "../../core/access/permissions.js";
import { APPLY_KV, KV, KV_RESULTS, KV_STEP_RESULTS } from "../../core/kv/declarations.js";
import { APPLY_LEASE, LEASE, LEASE_RESULTS } from "../../core/lease/declarations.js";
import { APPLY_LOCK, LOCK, LOCK_RESULTS } from "../../core/lock/declarations.js";
import {
  APPLY_DIAGNOSIS,
  DIAGNOSIS,
  DIAGNOSIS_RESULTS,
} from "../../features/diagnosis/declarations.js";
import { APPLY_JOB, JOB, JOB_RESULTS } from "../../features/jobs/declarations.js";
import {
  APPLY_JOB_OUTPUT,
  JOB_OUTPUT,
  JOB_OUTPUT_RESULTS,
} from "../../features/jobs/output/declarations.js";
import { APPLY_JOB_REPORT, JOB_REPORT } from "../../features/jobs/reports/declarations.js";
import { APPLY_SLOT, SLOT, SLOT_RESULTS } from "../../features/jobs/slots/declarations.js";
import {
  APPLY_PARTITION,
  PARTITION,
  PARTITION_RESULTS,
} from "../../features/partitions/declarations.js";
import {
  APPLY_QUEUE,
  QUEUE,
  QUEUE_RESULTS,
  QUEUE_STEP_RESULTS,
} from "../../features/queues/declarations.js";
import {
  APPLY_SEQUENCE,
  SEQUENCE,
  SEQUENCE_RESULTS,
  SEQUENCE_STEP_RESULTS,
} from "../../features/queues/sequences/declarations.js";
import {
  APPLY_TENANT,
  TENANT,
  TENANT_RESULTS,
} from "../../features/queues/tenants/declarations.js";
import type { Caller } from "../../kernel/command/command.js";
import {
  type Applied,
  Codec,
  type Declaration,
  type Declared,
  onlyNodes,
} from "../../kernel/command/declare.js";
import { ENTRY_FORMAT, KEEPING_PUT, PREVIOUS_BASE_FORMAT } from "../../kernel/command/number.js";
import type { CommandResult, Refusal } from "../../kernel/command/result.js";
import type { InSteps } from "../../kernel/steps.js";
import { FREE_WORK } from "../../kernel/work.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";
import { APPLY_SYSTEM, SYSTEM, SYSTEM_RESULTS } from "../system/declarations.js";

export const COMMANDS = {
  ...KV,
  ...LEASE,
  ...LOCK,
  ...SLOT,
  ...SYSTEM,
  ...QUEUE,
  ...SEQUENCE,
  ...TENANT,
  ...ACCESS,
  ...DIAGNOSIS,
  ...JOB,
  ...JOB_OUTPUT,
  ...JOB_REPORT,
  ...PARTITION,
};
const APPLY: Applied<typeof COMMANDS> = {
  ...APPLY_KV,
  ...APPLY_LEASE,
  ...APPLY_LOCK,
  ...APPLY_SLOT,
  ...APPLY_JOB,
  ...APPLY_JOB_OUTPUT,
  ...APPLY_JOB_REPORT,
  ...APPLY_PARTITION,
  ...APPLY_SYSTEM,
  ...APPLY_QUEUE,
  ...APPLY_SEQUENCE,
  ...APPLY_TENANT,
  ...APPLY_ACCESS,
  ...APPLY_DIAGNOSIS,
};

export const STEP_RESULTS = { ...KV_STEP_RESULTS, ...QUEUE_STEP_RESULTS, ...SEQUENCE_STEP_RESULTS };
export const RESULTS = {
  ...KV_RESULTS,
  ...LEASE_RESULTS,
  ...LOCK_RESULTS,
  ...SLOT_RESULTS,
  ...JOB_RESULTS,
  ...JOB_OUTPUT_RESULTS,
  ...SYSTEM_RESULTS,
  ...QUEUE_RESULTS,
  ...SEQUENCE_RESULTS,
  ...TENANT_RESULTS,
  ...ACCESS_RESULTS,
  ...DIAGNOSIS_RESULTS,
  ...PARTITION_RESULTS,
};

export type CommandKind = keyof typeof COMMANDS;
export type CommandOf<Kind extends CommandKind> = Declared<typeof COMMANDS, Kind>;
export type Command = CommandOf<CommandKind>;

/**
 * The codec for all commands. Command number 0 is never valid. If you declare a new command with
 * number 0, the resulting error names a free number.
 */
export const COMMAND_CODEC = new Codec(COMMANDS, [0, KEEPING_PUT]);

const declarationOf = (command: Command): Declaration<Command> =>
  COMMANDS[command.kind] as Declaration<unknown> as Declaration<Command>;

type Apply = (state: ReplicatedState, command: Command) => CommandResult | InSteps;

export function execute(state: ReplicatedState, command: Command): CommandResult | InSteps {
  return (APPLY[command.kind] as Apply)(state, command);
}

/** Returns a refusal if the caller lacks permission, whether or not access control is enforced. */
export function checkPermission(
  state: ReadonlyState,
  caller: Caller,
  command: Command,
): Refusal | null {
  const { permission } = declarationOf(command);
  if (permission === onlyNodes) return null;
  const permissions = permissionsOf(state, caller);
  if ("kind" in permissions) return permissions;
  return permissions.hasAll ? null : permission(command, permissions);
}

/** Estimates a command's work for `encodeCommand`. Returns 0 if the work is too small to count. */
export function estimateWork(state: ReadonlyState, command: Command): number {
  const work = declarationOf(command).work?.(command, state) ?? 0;
  return work > FREE_WORK ? work : 0;
}

/**
 * Returns the name of the command or parameter that is not supported in entries of `format`.
 * Returns null if the format supports the whole command.
 *
 * An unsupported command is not proposed until the log uses the newer format. If the
 * command were written in an entry of the older format, all nodes would reject it without a useful
 * message. The next entry has at least `PREVIOUS_BASE_FORMAT`, even if this node has no state yet.
 */
export const newerOption = (command: Command, format: number): string | null =>
  format >= ENTRY_FORMAT
    ? null
    : COMMAND_CODEC.newer(command, Math.max(format, PREVIOUS_BASE_FORMAT));
