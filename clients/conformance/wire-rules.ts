/** Rules that apply to every message of every scenario. A violation fails the current step. */
import { isDeepStrictEqual } from "node:util";
import { checkedOperations } from "../../src/api/calls/validation.js";
import type { Fields } from "./healthy-answer.js";

const OPERATIONS = checkedOperations();

/** Whether a node stores the response to the operation, so that the request can be retried. */
export const isWrite = (op: string): boolean =>
  op !== "lease.keepalive" && OPERATIONS.get(op)?.kind === "write";

export class WireRules {
  #violation: string | null = null;
  /** The highest `low` of each client. */
  readonly #lows = new Map<unknown, number>();
  /** The parts of each write that a retry must not change, by client and id. */
  readonly #writes = new Map<string, Fields>();

  /** Throws the first violation, if there was one. */
  check(): void {
    if (this.#violation !== null) throw new Error(this.#violation);
  }

  violated(rule: string): void {
    this.#violation ??= rule;
  }

  /** Returns whether a node would accept the message on a connection that began with `hello`. */
  accepts(message: Fields, hello: Fields, isText: boolean): boolean {
    const problem = this.#problem(message, hello, isText);
    this.#violation ??= problem;
    return problem === null;
  }

  #problem(message: Fields, { v, client }: Fields, isText: boolean): string | null {
    if (v !== 1 || !/^[0-9a-f]{16}$/.test(String(client)))
      return "a connection must begin with a hello that has v: 1 and a client of 16 hex digits";
    if (message.op === undefined) return null;
    const { id, op, low = 0 } = message as { id: number; op: string; low?: number };
    const operation = OPERATIONS.get(op);
    if (operation === undefined) return `there is no operation ${op}`;
    const params = byteStrings(message.params ?? {}, isText) as Record<string, unknown>;
    const failure = operation.check(params);
    if (failure !== null) return `a node would reject ${op}: ${failure.message}`;
    const highest = Math.max(this.#lows.get(client) ?? 0, low);
    this.#lows.set(client, highest);
    if (!isWrite(op)) return null;
    if (id < highest) return `${op} has the id ${id}, but the client has sent low: ${highest}`;
    const { waitMs, pollMs, minRemainingMs, position, stamp, ...fixed } = params;
    const write = { op, ...fixed, waits: (waitMs ?? 0) !== 0 };
    const original = this.#writes.get(`${client}/${id}`) ?? write;
    this.#writes.set(`${client}/${id}`, original);
    return isDeepStrictEqual(write, original)
      ? null
      : `the client ${client} has used the id ${id} for two different requests`;
  }
}

/** Converts text and bytes to strings of one character per byte, which the schemas describe. */
function byteStrings(value: unknown, isText: boolean, encoding: BufferEncoding = "utf8"): unknown {
  if (typeof value === "string") return Buffer.from(value, encoding).toString("latin1");
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  if (Array.isArray(value)) return value.map(one => byteStrings(one, isText, encoding));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) =>
      isText && name.endsWith("Base64")
        ? [name.slice(0, -"Base64".length), byteStrings(one, isText, "base64")]
        : [name, byteStrings(one, isText)],
    ),
  );
}
