/** The value and the expiry of a key, as `put` and `append` take them. */
import { type Command, Option } from "commander";
import { type CommonOptions, complain } from "../frame/context.js";
import { leaseId, ttlMs } from "../frame/program.js";
import { valueFrom } from "./input.js";

export interface WriteOptions extends CommonOptions {
  readonly file?: string;
  readonly lease?: string;
  readonly ttl?: number;
}

export interface Written {
  readonly value: string | Uint8Array;
  readonly lease?: string;
  readonly ttlMs?: number;
}

export const withValue = (command: Command): Command =>
  command
    .argument("[value]", "the value (default or -: read from standard input)")
    .option("--file <path>", "read the value from this file, which may be empty")
    .addOption(
      new Option("--ttl <duration>", "delete the key after this time (1s to 24h)").argParser(ttlMs),
    )
    .option("--lease <lease>", "delete the key when this lease expires or is revoked", leaseId);

/** Returns an error message if the options conflict, otherwise null. */
function misuse(text: string | undefined, { file, lease, ttl }: WriteOptions): string | null {
  if (text !== undefined && file !== undefined) return "VALUE and --file cannot be used together";
  if (lease !== undefined && ttl !== undefined) return "--lease and --ttl cannot be used together";
  return null;
}

/** Returns the parameters of the write, or prints an error and returns the exit code. */
export async function writtenFrom(
  text: string | undefined,
  options: WriteOptions,
): Promise<Written | number> {
  const wrong = misuse(text, options);
  if (wrong !== null) return complain(wrong, options);
  const { lease, ttl } = options;
  const value = await valueFrom(text, options);
  if (typeof value === "number") return value;
  return {
    value,
    ...(ttl === undefined ? {} : { ttlMs: ttl }),
    ...(lease === undefined ? {} : { lease }),
  };
}
