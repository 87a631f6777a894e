/** Declares a command: the one place that says what its log entry holds and what it needs. */
import { assert } from "../../base/assert.js";
import type { Reader, Writer } from "../../base/codec.js";
import type { Permissions } from "../access/permissions.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";
import type { Decoding, Field, Of } from "./field.js";
import type { CommandResult, Refusal } from "./result.js";

export interface Rules<T> {
  /**
   * Whether the command may use the reserved part of the deduplication tables (see
   * `dedup/retention.ts`). It is false for bulk writes of keys, items and sequences, so that they
   * cannot crowd out locks and leases. The value affects results and must never change once released.
   */
  readonly dedupReserve: boolean;
  /**
   * Why the caller may not have this done; null: it may. It is asked when the command is applied,
   * so what was committed after a right was taken away is refused on every node alike.
   */
  readonly permission: (command: T, permissions: Permissions) => Refusal | null;
  /** What it will cost, from the present state: see work.ts. Absent: nothing that counts. */
  readonly work?: (command: T, state: ReadonlyState) => number;
}

export interface Declaration<T> extends Rules<T> {
  /** In the log: never used for another one. */
  readonly number: number;
  /** The first log entry format that has it. */
  readonly since: number;
  readonly fields: Field<T>;
}

export const command = <T>(
  number: number,
  since: number,
  fields: Field<T>,
  rules: Rules<NoInfer<T>>,
): Declaration<T> => ({ number, since, fields, ...rules });

/** For every user. */
export const anyUser = (): null => null;
/** Proposed only by nodes, so no user's rights apply. */
export const onlyNodes = (): null => null;

// biome-ignore lint/suspicious/noExplicitAny: declarations of all commands stand in one table
type AnyDeclaration = Declaration<any>;
export type Declarations = Readonly<Record<string, AnyDeclaration>>;
export type Declared<Table extends Declarations, Kind extends keyof Table = keyof Table> = {
  [K in Kind]: { readonly kind: K } & Of<Table[K]["fields"]>;
}[Kind];

/** The functions that apply the commands of a table. */
export type Applied<Table extends Declarations> = {
  readonly [Kind in keyof Table]: (
    state: ReplicatedState,
    command: Declared<Table, Kind>,
  ) => CommandResult;
};

/** Reads and writes whatever is declared in a table. */
export class Codec<Table extends Declarations> {
  readonly #table: Table;
  readonly #byNumber: { kind: string; since: number; fields: AnyDeclaration["fields"] }[] = [];

  /** @throws AssertionError if a number is reserved or used twice. The message names a free number. */
  constructor(table: Table, reserved: readonly number[] = []) {
    this.#table = table;
    const free = Math.max(...reserved, ...Object.values(table).map(({ number }) => number)) + 1;
    for (const [kind, { number, since, fields }] of Object.entries(table)) {
      const other = this.#byNumber[number]?.kind;
      const problem = other === undefined ? "is reserved" : `is also used by ${other}`;
      assert(
        other === undefined && !reserved.includes(number),
        `number ${number} of ${kind} ${problem}; the next free number is ${free}`,
      );
      this.#byNumber[number] = { kind, since, fields };
    }
  }

  write(into: Writer, command: Declared<Table>): void {
    const { number, fields } = this.#table[command.kind] as AnyDeclaration;
    into.count(number);
    fields.write(into, command);
  }

  read(from: Reader, number: number, decoding: Decoding): Declared<Table> {
    const declared = this.#byNumber[number];
    if (declared === undefined || declared.since > decoding.format)
      throw from.error("command", `has number ${number}, which this format does not know`);
    const command = declared.fields.read(from, declared.kind, decoding, 0);
    command.kind = declared.kind;
    return command;
  }

  /**
   * The name of the operation or parameter that entries of `format` cannot hold; null: they can
   * hold the whole command.
   */
  newer(command: Declared<Table>, format: number): string | null {
    const { since, fields } = this.#table[command.kind] as AnyDeclaration;
    if (since > format) return command.kind as string;
    return fields.newer?.(command, format, command.kind as string) ?? null;
  }
}
