import { describe, expect, test, vi } from "vitest";
import { PLANS } from "../defaults.js";
import { formatScript, type Overrides, parseScript } from "../script.js";
import { Violation } from "../truth.js";
import { brokenBy, kindOf } from "../verdict.js";
import { furtherSeeds } from "./ci.js";
import { injected } from "./injection.js";
import { lineOf } from "./one.js";
import { drawOf, flagsOf, parseOptions } from "./options.js";
import { controlsOf, isCodeError } from "./plant.js";
import { shrink } from "./shrink.js";

describe("a reduced failure", () => {
  test("keeps the client, the fault and the limit that it needs, and no other", async () => {
    const shows = async ({ calm, clients, skip = [], settings, workMs = 9_000 }: Overrides) =>
      calm === undefined &&
      (clients?.includes(3) ?? true) &&
      !skip.includes(7) &&
      settings?.messageBytes === undefined &&
      workMs >= 1_000;
    const { clients, skip, settings, workMs } = await shrink({ overrides: {} }, shows);
    expect(clients).toEqual([3]);
    expect(skip).not.toContain(7);
    expect(skip).toContain(1);
    expect(skip).toContain(128);
    expect(settings).not.toHaveProperty("messageBytes");
    expect(settings).toHaveProperty("syncMs");
    expect(workMs).toBe(1_500);
  });

  test("is read as it was written, and unknown parts are refused", () => {
    const script = { seed: 7, overrides: { skip: [1, 2], plan: "none" }, shows: "…" } as const;
    expect(parseScript(formatScript(script))).toEqual(script);
    expect(() => parseScript('{"seed": 7, "overrides": {"skips": []}}')).toThrow(/skips/);
    expect(() => parseScript("{}")).toThrow(/seed/);
  });
});

describe("injected changes", () => {
  const file = "dist/x.js";
  const source = `// “Text” before.
    export function sum(a, b) {
      const twice = x => x * 2;
      return twice(a) + b;
    }
    export class Box { open() { return "closed"; } }`;
  const changes = new Map([
    [0, { file, find: "x * 2", replace: "x * 3" }],
    [1, { file, find: "twice(a) + b", replace: "twice(b) + a" }],
    [2, { file, find: '"closed"', replace: "`open`" }],
  ]);

  test("take effect one at a time, or not at all", async () => {
    const shared = { active: null as number | null, loaded: 0 };
    vi.stubGlobal("holdfastInjected", shared);
    const text = injected(source, changes);
    const { sum, Box } = await import(`data:text/javascript,${encodeURIComponent(text)}`);
    expect(shared.loaded).toBe(3);
    const told = [null, 0, 1, 2].map(active => {
      shared.active = active;
      return [sum(1, 10), new Box().open()];
    });
    const plain = [12, "closed"];
    expect(told).toEqual([plain, [13, "closed"], [21, "closed"], [12, "open"]]);
    vi.unstubAllGlobals();
  });

  test.each([
    ["not there", "y * 2", /0 times/],
    ["there twice", "twice", /2 times/],
    ["in no function", "class Box", /no function/],
  ])("are refused where their place is %s", (_why, find, message) => {
    const change = { file, find, replace: "" };
    expect(() => injected(source, new Map([[0, change]]))).toThrow(message);
  });
});

test("an error of the injected text itself finds no bug, unless the bug is meant to throw it", () => {
  const renamed =
    "CommandFailure: entry 9 cannot be applied: ReferenceError: reason is not defined";
  expect(isCodeError({}, renamed)).toBe(true);
  expect(isCodeError({ by: /entry/ }, renamed)).toBe(true);
  expect(isCodeError({}, "HoldfastError: invalid response: reason is not defined")).toBe(true);
  expect(isCodeError({ by: /ReferenceError/ }, renamed)).toBe(false);
  expect(isCodeError({}, "AssertionError: an entry of type 3 exists")).toBe(false);
});

test("a control lasts longer than each of its bugs, and as a whole where that time is unknown", () => {
  const bug = { name: "", file: "", find: "", replace: "", withinSeeds: 9, why: "" };
  const hunt = (seed: number, atMs: number, overrides: Overrides = {}) => ({
    bug: { ...bug, overrides },
    found: { seed, kind: "", atMs },
  });
  const hunts = [hunt(1, 500), hunt(1, 4_000), hunt(1, 900, { calm: true }), hunt(2, 0)];
  const [both, calm, unknown, ...more] = controlsOf([...hunts, { bug, found: null }]);
  expect(both?.untilMs).toBeGreaterThan(4_000);
  expect(calm).toMatchObject({ seed: 1, overrides: { calm: true } });
  expect(calm?.untilMs).toBeLessThan(4_000);
  expect(unknown?.untilMs).toBeGreaterThan(1e9);
  expect(more).toEqual([]);
});

test("CI runs further seeds until every plan and fault has struck, and gives up eventually", () => {
  const counts = new Map<string, number>(PLANS.map(plan => [`plan ${plan}`, 1]));
  counts.set("plan figureEight", 0).set("fault crash", 0);
  expect([...furtherSeeds(counts)].length).toBeGreaterThan(100);
  const plans: unknown[] = [];
  for (const { overrides } of furtherSeeds(counts)) {
    plans.push(overrides?.plan);
    if (plans.length === 2) counts.set("plan figureEight", 1);
    if (plans.length === 3) counts.set("fault crash", 1);
  }
  expect(plans).toEqual(["figureEight", "figureEight", undefined]);
});

test("two seeds with the same failure are of one kind", () => {
  expect(kindOf("n1 applies another entry at 12: term 3, not 2")).toBe(
    kindOf("n3 applies another entry at 99: term 7, not 4"),
  );
  expect(kindOf("never came: all leases end (a1 b2)")).toBe("never came: all leases end");
});

test("a violation keeps its category if it is wrapped, and any other error is one of safety", () => {
  const wrapped = new Error("entry 9", { cause: new Violation("too late", "bound") });
  expect(brokenBy(wrapped, "").category).toBe("bound");
  expect(brokenBy(new Violation("two holders"), "").category).toBe("safety");
  expect(brokenBy(new TypeError("x"), "").category).toBe("safety");
});

test.each<Overrides>([
  { plan: "none", slow: ["links", "disks"], operator: true },
  { slow: [] },
  { workloads: ["queue-tenants", "locker"] },
  { fleet: {} },
  { disaster: {} },
  { disaster: { first: "force" } },
  { scenario: "outage" },
])("the printed flags replay a run with %j", overrides => {
  expect(drawOf(parseOptions(flagsOf(overrides).trim().split(" ")))).toEqual(overrides);
});

test("a line of the log has its time, node and message", () => {
  expect(lineOf(12.34, "n1 sees term 2")).toBe("     12.3  n1          sees term 2");
  expect(lineOf(7, "granted lock/a 3")).toBe("      7.0  line        granted lock/a 3");
  expect(lineOf(7, "cut n1 n2 after 3")).toBe("      7.0  fault       cut n1 n2 after 3");
});

test.each([["fly"], ["--seeds", "x"], ["--plan", "x"], ["--disaster", "first=x"], ["--nothing"]])(
  "a command line that means nothing is refused: %s",
  (...args) => {
    expect(() => parseOptions(args)).toThrow();
  },
);
