/**
 * The grant that `holdfast acquire` prints, as the word `TOKEN.LEASE.NAME`. The lease is part of
 * the word because a new cluster issues the same tokens again, whereas lease IDs are random.
 */
import { type Client, HoldfastError } from "holdfast-client";
import type { WireResultOf } from "holdfast-protocol";
import { printable } from "../frame/output/table.js";

export interface Grant {
  readonly name: string;
  readonly token: number;
  readonly lease: string;
}

const WORD = /^([1-9]\d{0,15})\.([1-9a-f][\da-f]{0,15})\.((?:[\w./-]|\+[\dA-F]{2})+)$/;

/** Shells, YAML and env files alter none of the word's characters. `%` would not survive cmd.exe. */
export function grantWord({ name, token, lease }: Grant): string {
  const escaped = Buffer.from(name)
    .toString("latin1")
    .replace(/[^\w./-]/g, byte => `+${Buffer.from(byte, "latin1").toString("hex").toUpperCase()}`);
  return `${token}.${lease}.${escaped}`;
}

/** Returns null if the text is not a grant. Ignores the line ending of a file or a variable. */
export function parseGrant(text: string): Grant | null {
  const [, token, lease, escaped] = WORD.exec(text.trim()) ?? [];
  if (lease === undefined || escaped === undefined) return null;
  const bytes = escaped.replace(/\+(..)/g, (_, hex) => Buffer.from(hex, "hex").toString("latin1"));
  return { name: Buffer.from(bytes, "latin1").toString(), token: Number(token), lease };
}

/** The reason in a `notHeld` error if the cluster has no record of the grant. */
export const UNKNOWN = "forgotten";

const ENDED_CODES = new Set(["NOT_HELD", "NO_SUCH_GRANT", "LEASE_ENDED", "NO_SUCH_LEASE"]);

function notHeld({ name, token }: Grant, details: HoldfastError["details"]): HoldfastError {
  const { reason = UNKNOWN, by, why } = details;
  const blame = `${by === undefined ? "" : ` by ${by}`}${why === undefined ? "" : `: ${why}`}`;
  const cause =
    reason === UNKNOWN
      ? "the grant ended long ago, or belongs to another cluster or namespace"
      : `the grant has ended (${reason}${blame})`;
  const message = printable(`NOT_HELD: ${name} is not held with token ${token}: ${cause}`);
  return new HoldfastError({ code: "NOT_HELD", message, details: { ...details, reason } });
}

/** Converts every error that means the end of the grant or its lease to `NOT_HELD`. */
export function explainEnd(error: unknown, grant: Grant): unknown {
  if (!(error instanceof HoldfastError) || !ENDED_CODES.has(error.code)) return error;
  return notHeld(grant, error.code.startsWith("NO_SUCH") ? {} : error.details);
}

/** Throws `NOT_HELD` unless the grant holds its lock. */
export async function checkGrant(
  client: Client,
  grant: Grant,
): Promise<WireResultOf<"lock.check">> {
  const { name, token, lease } = grant;
  const found = await client.call("lock.check", { name, token }).catch(error => {
    throw explainEnd(error, grant);
  });
  if (found.lease !== lease) throw notHeld(grant, {});
  return found;
}
