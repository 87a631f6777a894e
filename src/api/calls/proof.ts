/** Extracts the credentials of a request, in the same way for all protocols. */
import type { Proof } from "../../replica/coordinator/index.js";

const SCHEME = /^(Basic|Bearer)[ \t]+(.*)$/i;

/**
 * `authorization` is the value of the Authorization header or a bare token. It takes precedence
 * over a certificate, because a user chooses to send a token or password, whereas browsers send
 * certificates automatically.
 */
export function proofOf(authorization: string | undefined, certificate?: string): Proof | null {
  const text = authorization?.trim() ?? "";
  if (text === "") return certificate === undefined ? null : { certificate };
  const [, scheme = "", shown = ""] = SCHEME.exec(text) ?? [];
  if (scheme === "") return { token: text };
  if (scheme.toLowerCase() === "bearer") return { token: shown };
  const pair = Buffer.from(shown, "base64").toString("latin1");
  const colon = pair.indexOf(":");
  return colon < 0
    ? { user: pair, password: "" }
    : { user: pair.slice(0, colon), password: pair.slice(colon + 1) };
}
