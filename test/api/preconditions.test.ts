import { describe, expect, test } from "vitest";
import { isNotModified, withPreconditions } from "../../src/api/http/preconditions.js";
import { rev } from "./revisions.js";

const RECORD = { key: "a", value: "v", createRevision: rev(2), modRevision: rev(9), version: 3 };

const read = (headers: Record<string, string>): string => {
  try {
    return isNotModified(headers, RECORD, "json", rev(12)) ? "304" : "200";
  } catch (error) {
    return (error as { code: string }).code;
  }
};

const write = (headers: Record<string, string>): unknown => {
  try {
    return withPreconditions(headers, {}, rev(12));
  } catch (error) {
    return (error as { code: string }).code;
  }
};

describe("conditions in headers (RFC 9110, section 13.1)", () => {
  test.each([
    [`"${rev(9)}"`, "304"],
    [`W/"${rev(9)}"`, "304"],
    [`"${rev(7)}", W/"${rev(9)}"`, "304"],
    [` "${rev(7)}" ,,"${rev(9)}" `, "304"],
    ["*", "304"],
    [`"${rev(7)}", "${rev(8)}"`, "200"],
    [`"a,b", "${rev(9)}"`, "304"],
    ['"a,9"', "200"],
    ["", "200"],
    ["9", "200"],
  ])("a read with If-None-Match: %s is %s", (tags, answer) => {
    expect(read({ "if-none-match": tags })).toBe(answer);
  });

  test.each([
    [`"${rev(9)}"`, "200"],
    ["*", "200"],
    [`"${rev(7)}", "${rev(9)}"`, "200"],
    [`"${rev(7)}"`, "CONDITION_FAILED"],
    [`W/"${rev(9)}"`, "CONDITION_FAILED"],
    ["9", "INVALID_PARAMETER"],
  ])("a read with If-Match: %s is %s", (tags, answer) => {
    expect(read({ "if-match": tags })).toBe(answer);
  });

  test.each([
    ["*", { prevExist: true }],
    [`"${rev(9)}"`, { prevRevision: rev(9) }],
    [`"${rev(7)}", "${rev(9)}", W/"${rev(12)}"`, { prevRevision: rev(9) }],
    [`W/"${rev(9)}"`, "CONDITION_FAILED"],
    ['"made-elsewhere"', "CONDITION_FAILED"],
    ["9", "INVALID_PARAMETER"],
  ])("a write with If-Match: %s requires %s", (tags, params) => {
    expect(write({ "if-match": tags })).toEqual(params);
  });

  test("If-Match takes precedence over If-None-Match", () => {
    expect(read({ "if-match": `"${rev(7)}"`, "if-none-match": `"${rev(9)}"` })).toBe(
      "CONDITION_FAILED",
    );
    expect(read({ "if-match": `"${rev(9)}"`, "if-none-match": `"${rev(9)}"` })).toBe("304");
  });
});
