/** All commands that the log can hold, and what is done by what their declarations say. */
import { permissionsOf } from "../access/permissions.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";
import { FREE_WORK } from "../work.js";
import { ACCESS, APPLY_ACCESS } from "./access.js";
import type { Caller } from "./command.js";
import { type Applied, Codec, type Declaration, type Declared, onlyNodes } from "./declare.js";
import { APPLY_KV, KV } from "./kv.js";
import { APPLY_LEASE, LEASE } from "./lease.js";
import { APPLY_LOCK, LOCK } from "./lock.js";
import { BASE_ENTRY_FORMAT } from "./number.js";
import { APPLY_QUEUE, QUEUE } from "./queue.js";
import type { CommandResult, Refusal } from "./result.js";
import { APPLY_SLOT, SLOT } from "./slot.js";
import { APPLY_SYSTEM, SYSTEM } from "./system.js";

export const COMMANDS = { ...KV, ...LEASE, ...LOCK, ...SLOT, ...SYSTEM, ...QUEUE, ...ACCESS };
const APPLY: Applied<typeof COMMANDS> = {
  ...APPLY_KV,
  ...APPLY_LEASE,
  ...APPLY_LOCK,
  ...APPLY_SLOT,
  ...APPLY_SYSTEM,
  ...APPLY_QUEUE,
  ...APPLY_ACCESS,
};

export type CommandKind = keyof typeof COMMANDS;
export type CommandOf<Kind extends CommandKind> = Declared<typeof COMMANDS, Kind>;
export type Command = CommandOf<CommandKind>;

export const COMMAND_CODEC = new Codec(COMMANDS);

const declarationOf = (command: Command): Declaration<Command> =>
  COMMANDS[command.kind] as Declaration<unknown> as Declaration<Command>;

export function execute(state: ReplicatedState, command: Command): CommandResult {
  return (APPLY[command.kind] as (state: ReplicatedState, command: Command) => CommandResult)(
    state,
    command,
  );
}

/**
 * Why the caller may not have this done; null: it may. Whether rights are enforced is not asked.
 */
export function checkPermission(
  state: ReadonlyState,
  caller: Caller,
  command: Command,
): Refusal | null {
  const { right } = declarationOf(command);
  if (right === onlyNodes) return null;
  const rights = permissionsOf(state, caller);
  if ("kind" in rights) return rights;
  return rights.hasAll ? null : right(command, rights);
}

/** 0: so little that it is not counted. */
export function estimateWork(state: ReadonlyState, command: Command): number {
  const work = declarationOf(command).work?.(command, state) ?? 0;
  return work > FREE_WORK ? work : 0;
}

/**
 * The name of the operation or parameter that entries of `format` cannot hold; null: they can hold
 * the whole command. Such a command is not proposed until every member reads the newer format: in
 * an older entry all nodes would refuse it, without being able to say why. Every member reads
 * `BASE_ENTRY_FORMAT`, even where no entry was applied yet.
 */
export const newerOption = (command: Command, format: number): string | null =>
  COMMAND_CODEC.newer(command, Math.max(format, BASE_ENTRY_FORMAT));
