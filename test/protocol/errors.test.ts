import { readFileSync, writeFileSync } from "node:fs";
import { ERRORS, type ErrorCode, type ErrorDeclaration, isErrorCode } from "holdfast-protocol";
import { COMMON_ERRORS, OPERATIONS, WRITE_ERRORS } from "holdfast-protocol/schemas";
import { describe, expect, test } from "vitest";

const DOCUMENT = new URL("../../docs/reference/errors.md", import.meta.url);
const CODES = Object.keys(ERRORS) as ErrorCode[];

const HEAD =
  "| code | status | retryable | what happened | what to do | details |\n|---|---|---|---|---|---|\n";

/** The last column but one is written by hand; all others come from the table. */
function row(code: ErrorCode, remedy: string): string {
  const { httpStatus, retryable, outcome, message, details }: ErrorDeclaration = ERRORS[code];
  const again = `${retryable ? "yes" : "no"}${outcome === "unknown" ? ", outcome unknown" : ""}`;
  const cells = [`\`${code}\``, httpStatus, again, message, remedy, details || "–"];
  return `| ${cells.join(" | ")} |\n`;
}

describe("the error table", () => {
  test("and docs/reference/errors.md have the same content, and the page a remedy for each", () => {
    const page = readFileSync(DOCUMENT, "utf8");
    const begin = page.indexOf(HEAD) + HEAD.length;
    expect(begin).toBeGreaterThan(HEAD.length);
    const end = page.indexOf("\n\n", begin) + 1;
    const rows = page.slice(begin, end).trimEnd().split("\n");
    const remedies = new Map(
      rows.map(line => {
        const cells = line.split(" | ");
        return [cells[0]?.replace(/\W/g, ""), cells[4]?.trim() ?? ""];
      }),
    );
    const table = CODES.map(code => row(code, remedies.get(code) ?? "")).join("");
    if (process.env["REWRITE"] === "1")
      writeFileSync(DOCUMENT, page.slice(0, begin) + table + page.slice(end));
    else expect(page.slice(begin, end)).toBe(table);
    for (const code of CODES)
      expect([code, remedies.get(code)]).toEqual([code, expect.any(String)]);
    expect(CODES.filter(code => remedies.get(code) === "")).toEqual([]);
  });

  test("has a message, a fitting status and an outcome for every code", () => {
    for (const code of CODES) {
      const { httpStatus, message, retryable, outcome } = ERRORS[code] as ErrorDeclaration;
      expect([code, /^[A-Z].*\.$/.test(message)]).toEqual([code, true]);
      expect([400, 401, 403, 404, 405, 409, 410, 412, 413, 422, 429, 431, 500, 503, 504]).toContain(
        httpStatus,
      );
      if (httpStatus === 503)
        expect([code, retryable, outcome]).toEqual([code, true, "not-applied"]);
      if (httpStatus === 504) expect(outcome).toBe("unknown");
    }
  });

  test("never marks a write with an unknown outcome as retryable, except after a lost connection or under one id", () => {
    const both = CODES.filter(code => ERRORS[code].retryable && ERRORS[code].outcome === "unknown");
    // Where a table is full, a delayed copy of the same request may find room after the first one
    // was refused. Only a call with an id gets these errors, and a retry under the same id runs at
    // most once.
    expect(both).toEqual(["IDEMPOTENCY_FULL", "REQUESTS_FULL", "SLOW_READER"]);
  });

  test("has every code that an operation declares, and recognises its own codes", () => {
    const declared = [...COMMON_ERRORS, ...WRITE_ERRORS].concat(
      ...Object.values(OPERATIONS).map(({ errors }) => errors as never),
    );
    for (const code of declared) expect([code, isErrorCode(code)]).toEqual([code, true]);
    expect(["toString", "__proto__", "NOT_OURS", ""].filter(isErrorCode)).toEqual([]);
  });
});
