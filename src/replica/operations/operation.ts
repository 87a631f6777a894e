/** An operation as this node serves it: each group of operations has a table of them. */
import type { OperationName } from "holdfast-protocol";
import type { PermissionCheck } from "../access/operation-permissions.js";
import type { Handler } from "./call.js";

export interface Operation<Name extends OperationName> {
  readonly run: Handler<Name>;
  readonly permission: PermissionCheck<Name>;
}

/** Those of some groups. One that is missing does not compile. */
export type Operations<Group extends string> = {
  readonly [Name in Extract<OperationName, `${Group}.${string}`>]: Operation<Name>;
};

/**
 * One that is a command of the log. Its declaration in src/state/command says which right it needs,
 * and that is checked when it is applied: here only whether the caller is a user at all.
 */
export const inLog = <Name extends OperationName>(run: Handler<Name>): Operation<Name> => ({
  run,
  permission: () => null,
});

/** One that is no command, with the right that it needs. */
export const needing = <Name extends OperationName>(
  permission: PermissionCheck<Name>,
  run: Handler<Name>,
): Operation<Name> => ({ run, permission });
