/** The connection policies of the three clients have the same constants. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const GO_UNITS: Readonly<Record<string, number>> = {
  "time.Millisecond": 1,
  "time.Second": 1000,
  "time.Minute": 60_000,
};

/** Returns the numeric constants of a file. `MIN_GAP_MS` and `minGap` both become `mingap`. */
function constantsOf(file: string): Record<string, number> {
  const source = readFileSync(new URL(`../../clients/${file}`, import.meta.url), "utf8");
  const found = source.matchAll(/^(?:(?:export )?const |\t)?(\w+) += ((?:\d|time\.)[\w.* ]*)/gm);
  return Object.fromEntries(
    [...found].map(([, name = "", value = ""]) => [
      name.toLowerCase().replace(/_|ms$/g, ""),
      value
        .split("*")
        .map(factor => GO_UNITS[factor.trim()] ?? Number(factor.replaceAll("_", "")))
        .reduce((product, factor) => product * factor),
    ]),
  );
}

test.each(["python/src/holdfast_client/_core/policy.py", "go/policy.go"])(
  "%s has the constants of policy.ts",
  file => {
    const expected = constantsOf("typescript/core/connection/policy.ts");
    expect(expected).toHaveProperty("defaultpace");
    expect(constantsOf(file)).toEqual(expected);
  },
);
