/**
 * The examples that every command needs. Each feature has one file in this folder, and a command
 * that is missing from it is a compile error.
 */
import type { CommandKind, CommandOf } from "../../../src/state/index.js";

/** For each command, its weight among random commands and a function that generates it. */
export type Recipes<Kinds extends CommandKind> = {
  readonly [Kind in Kinds]: readonly [number, () => CommandOf<Kind>];
};

/** For each command, examples that ana sends, each with the verbs of which one is sufficient. */
export type PermissionCases<Kinds extends CommandKind> = {
  readonly [Kind in Kinds]: readonly (readonly [CommandOf<Kind>, string])[];
};

/** Bo holds the lock `l` on lease b1, and ana holds the lock `m` on lease a1. */
export interface Grants {
  readonly ana: { readonly key: string };
  readonly bo: { readonly key: string };
}

/** The command needs no verb. */
export const ANYBODY = "anybody";
/** No verb is sufficient. */
export const ADMIN = "";
export const LEASE = { id: "c1", ttlMs: 5_000 };
