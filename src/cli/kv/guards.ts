/**
 * Handles the conditions of a write. This module defines their options, converts them to request
 * parameters, and explains a condition that failed.
 */
import { type Command, Option } from "commander";
import { type Client, HoldfastError } from "holdfast-client";
import type { WireParamsOf } from "holdfast-protocol";
import { type CommonOptions, complain } from "../frame/context.js";
import { cut, printable, textOf } from "../frame/output/table.js";
import { wholeNumber } from "../frame/program.js";
import { checkGrant, type Grant, parseGrant } from "../held/grant.js";

export interface GuardOptions extends CommonOptions {
  readonly ifAbsent?: boolean;
  readonly ifExists?: boolean;
  readonly ifRevision?: number;
  readonly heldBy?: string;
  readonly token?: number;
}

export type Conditions = Pick<WireParamsOf<"kv.put">, "prevExist" | "prevRevision" | "heldBy">;

/** The maximum length of a value in the explanation of a failed condition. */
const VALUE_SHOWN = 60;

export function withGuards(command: Command): Command {
  command
    .option("--if-absent", "proceed only if the key does not exist")
    .option("--if-exists", "proceed only if the key exists")
    .option(
      "--if-revision <revision>",
      "proceed only if the key was last modified at this revision",
      wholeNumber,
    );
  return withHeldBy(command);
}

export function withHeldBy(command: Command): Command {
  return command
    .addOption(
      new Option(
        "--held-by <lock>",
        "proceed only if this grant from holdfast acquire, or this lock with --token, is held",
      ),
    )
    .option("--token <token>", "fencing token for --held-by", wholeNumber);
}

/** Without `--token`, the value of `--held-by` is a grant from `holdfast acquire`. */
const grantIn = ({ heldBy, token }: GuardOptions): Grant | null =>
  heldBy === undefined || token !== undefined ? null : parseGrant(heldBy);

/** Checks the grant's lease before the write, whose condition covers only the name and token. */
export async function confirmGrant(client: Client, options: GuardOptions): Promise<void> {
  const grant = grantIn(options);
  if (grant !== null) await checkGrant(client, grant);
}

/**
 * Converts the options to request parameters. If the options conflict, prints an error and returns
 * null.
 */
export function guardFrom(options: GuardOptions): Conditions | null {
  const conditions = [options.ifAbsent, options.ifExists, options.ifRevision !== undefined];
  if (conditions.filter(Boolean).length > 1) {
    complain("only one of --if-absent, --if-exists and --if-revision can be used", options);
    return null;
  }
  const { name, token } = grantIn(options) ?? { name: options.heldBy, token: options.token };
  if ((name === undefined) !== (token === undefined)) {
    complain("--held-by needs a grant from holdfast acquire, or a lock with --token", options);
    return null;
  }
  return {
    ...(options.ifAbsent ? { prevExist: false } : {}),
    ...(options.ifExists ? { prevExist: true } : {}),
    ...(options.ifRevision === undefined ? {} : { prevRevision: options.ifRevision }),
    ...(name === undefined || token === undefined ? {} : { heldBy: { name, token } }),
  };
}

interface Current {
  readonly value?: unknown;
  readonly modRevision?: unknown;
}

/** Rewords a CONDITION_FAILED error to show the current state of the key. */
export function explainFailedCondition(error: unknown, key: string): unknown {
  if (!(error instanceof HoldfastError) || error.code !== "CONDITION_FAILED") return error;
  const { code, details } = error;
  const current = details.current as Current | undefined;
  const shown = printable(key);
  const found =
    current === undefined
      ? `${shown} does not exist`
      : `${shown} exists, last changed at revision ${current.modRevision}: ` +
        cut(printable(textOf(current.value)), VALUE_SHOWN);
  return new HoldfastError({ code, message: `${code}: ${found}`, details, cause: error });
}
