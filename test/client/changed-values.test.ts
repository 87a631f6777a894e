/** The default codec delivers what was pushed, or rejects the push. */
import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { expect, test } from "vitest";
import { fromJson, toJson } from "../../clients/typescript/core/protocol/exact-json.js";
import { begin } from "../testing/begin.js";

async function start() {
  const hf = (await begin()).connect({ logger: { warn() {} } });
  return { hf, queue: hf.queue("q") };
}

class Secret {
  readonly #text = "a";
  read(): string {
    return this.#text;
  }
}

test("a large integer arrives exactly, and other numbers stay numbers", async () => {
  const { hf, queue } = await start();
  const value = String.raw`{"b": -1790123456789012500, "2": [9007199254740992, 9007199254740991],
    "1": "\"1790123456789012345", "__proto__": 9007199254740993, "c": [0.12345678901234567, 1e21]}`;
  await hf.call("queue.push", { name: "q", value });
  const pushed = { id: 2n ** 64n + 1n, ns: 2 ** 60, at: [1e20, 2 ** 53, 1e21] };
  await queue.push(pushed);
  const [first, second] = await queue.claim({ limit: 2 });
  expect(Object.entries(first?.value as object)).toEqual([
    ["1", '"1790123456789012345'],
    ["2", [9007199254740992n, 9007199254740991]],
    ["b", -1790123456789012500n],
    ["__proto__", 9007199254740993n],
    ["c", [0.12345678901234566, 1e21]],
  ]);
  expect(second?.value).toEqual(pushed);
});

test("any tree of JSON values and large integers is decoded as it was encoded", () => {
  const large = fc.bigInt({ min: 2n ** 53n, max: 10n ** 30n });
  const leaf = fc.oneof(
    large,
    large.map(integer => -integer),
    large.map(Number),
    large.map(integer => `"${integer}\\`),
    fc.constantFrom(2 ** 53, String(2 ** 53), null, true, "\ud800"),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map(number => number + 0),
  );
  const { tree } = fc.letrec(tie => ({
    tree: fc.oneof(leaf, fc.array(tie("tree")), fc.dictionary(fc.string(), tie("tree"))),
  }));
  fc.assert(fc.property(tree, value => void expect(fromJson(toJson(value))).toEqual(value)));
});

test("an array with named properties is rejected, and its elements alone are accepted", () => {
  const page = Object.assign([1, 2], { total: 40 });
  for (const value of [page, { page }, [2n ** 60n, page], /(?<id>a)/.exec("a")])
    expect(() => toJson(value)).toThrow(/named properties of an array.*\[\.\.\.array\]/);
  expect(toJson([...page])).toBe("[1,2]");
  expect(toJson(Object.assign([1], { next: undefined, more() {} }))).toBe("[1]");
  class Rows extends Array {
    readonly #count = 0;
    count = (): number => this.#count;
  }
  expect(() => toJson(new Rows())).toThrow(/private fields of Rows.*\[\.\.\.array\]/);
  expect(toJson(Object.defineProperty([1], "hidden", { value: 1 }))).toBe("[1]");
});

test("a value that loses no data is stored as JSON.stringify stores it", () => {
  class Order {
    id = 1;
    readonly describe = (): number => this.id;
  }
  class Filter {}
  const values = [
    [{}, [], Object.create(null), runInNewContext("({ at: new Date(0) })"), Object(1), null],
    { at: new Date(0), absent: undefined, large: 1e21, small: 0.1 + 0.2 },
    [new Order(), new Filter(), new URL("http://a/"), Buffer.from("a")],
    Object.assign(new Set([1]), { toJSON: () => [1] }),
  ];
  for (const value of values) expect(toJson(value)).toBe(JSON.stringify(value));
});

test.for<[string, unknown]>([
  ["Set", Object.assign(new Set([1]), { name: "a" })],
  ["Map", { toJSON: () => new Map([[1, 2]]) }],
  ["Error", Object.assign(new Error("a"), { code: "ENOENT" })],
  ["Headers", new Headers({ a: "1" })],
  ["Uint8Array", new Uint8Array(1)],
  ["RegExp", Object.assign(/a/, { name: "a" })],
  ["ArrayBuffer", Object.assign(new ArrayBuffer(1), { name: "a" })],
  ["Promise", Object.assign(Promise.resolve(), { name: "a" })],
  ["Secret", new (class Secrets extends Secret {})()],
  ["invalid Date", new Date("a")],
  ["NaN", Number.NaN],
  ["Number", Object.assign(Object(5), { currency: "EUR" })],
  ["Infinity", Object(Number.POSITIVE_INFINITY)],
  ["-Infinity", Number.NEGATIVE_INFINITY],
  ["function", () => 1],
  ["symbol", Symbol("a")],
])("a value that contains %s is rejected", ([kind, part]) => {
  expect(() => toJson([{ field: part }])).toThrow(new RegExp(`${kind}.* in "field"`));
  expect(() => toJson([part])).toThrow(kind);
});

test.for<[string, unknown[]]>([
  ["undefined", [1, undefined]],
  ["a hole", new Array(1)],
  ["an object whose toJSON returns undefined", [{ toJSON() {} }]],
])("an array that contains %s is rejected", ([, list]) => {
  expect(() => toJson({ list })).toThrow(/undefined array element.*use null/);
});

test("a boxed number does not take the place of a large integer", () => {
  expect(fromJson(toJson([Object(2 ** 53), 2n ** 60n]))).toEqual([2 ** 53, 2n ** 60n]);
});

/** The classes are text, so that the compiler of the tests cannot rewrite them. */
const instanceOf = (source: string): object => new (runInNewContext(`(${source})`))();

test.for([
  "class Order { id = 1; #amount = 5; get amount() { return this.#amount; } }",
  "class Order{#t;id=1;add(t){this.#t=t}}",
  "class Order {\n id = 1\n /** Cents. */ #größe // Optional.\n static of = a => a.#größe }",
  "Base = class { #a = 5; a() { return this.#a; } }, class Order extends Base { id = 1; }",
  "class Order extends Array { #total = 5; total() { return this.#total; } }",
])("an instance with private fields is rejected unless it has toJSON: %s", source => {
  const order = instanceOf(source);
  expect(() => toJson({ order })).toThrow(/private fields of Order in "order";.* toJSON/);
  expect(toJson(Object.assign(order, { toJSON: () => 5 }))).toBe("5");
});

test("an array of another realm or of a subclass is accepted", () => {
  expect(toJson(runInNewContext("[1]"))).toBe("[1]");
  expect(toJson(instanceOf("class Rows extends Array { first() { return this[0]; } }"))).toBe("[]");
});

test.for<[string, string, boolean]>([
  ["a field from tsc", "_Order_amount.set(this, 5)", true],
  ["a minified field from tsc", 'r(this,n,"f")', true],
  ["a field from esbuild", "__privateAdd(this, _amount)", true],
  ["a field from Babel", "_classPrivateFieldInitSpec(this, _amount, 5)", true],
  ["a field from SWC", "_class_private_field_init(this, _amount, { value: 5 })", true],
  ["a method from tsc", '_Order_instances.add(this); get(this, _Order_instances, "m", f)', false],
  ["a method from esbuild", "__privateAdd(this, _Order_instances)", false],
  ["another call of set", 'Reflect.set(this, "id", 1); _.set(this, "id", 1)', false],
])("compiled private members are told apart: %s", ([, code, isField]) => {
  const order = instanceOf(`class Order { id = 1; unused() { ${code}; } }`);
  if (isField) expect(() => toJson(order)).toThrow("private fields of Order");
  else expect(toJson(order)).toBe('{"id":1}');
});

test.for([
  "get twice() { return this.id * 2; } describe() { return 'order #' + this.id; }",
  "#twice() { return this.id * 2; } get #half() { return 0.5; } a() { this.#twice(this.#half); }",
  "static #count = 0; static next() { return this.#count++; }",
  "css() { return `a { color:\n #fff; }`; }",
  "\n// #amount = 5;\n// get amount() { return this.#amount; }\n",
])("an instance without private fields is accepted: %s", members => {
  expect(toJson(instanceOf(`class Order { id = 1; ${members} }`))).toBe('{"id":1}');
});

const NUMBERS: { json: string; double: string | null }[] = JSON.parse(
  readFileSync(new URL("../../clients/conformance/numbers.json", import.meta.url), "utf8"),
);

test.for(NUMBERS)("the number $json is decoded as $double", ({ json, double }) => {
  const nested = `{"s": "\\"1e400", "a": [${json}]}`;
  if (double === null)
    for (const text of [json, nested]) expect(() => fromJson(text)).toThrow("does not fit");
  else expect(fromJson(nested)).toEqual({ s: '"1e400', a: [Number(double)] });
});

test("every printed form of a double is decoded as that double", () => {
  const doubles = fc.double({ min: 2 ** 53, max: 1e308, noNaN: true });
  fc.assert(
    fc.property(doubles, fc.integer({ min: 16, max: 100 }), (double, digits) => {
      const forms = [double.toExponential(), double.toExponential(digits), `${BigInt(double)}.0`];
      for (const form of forms) expect(fromJson(form)).toBe(double);
    }),
  );
});

test("a number with a million digits is checked, and shortened in the error", () => {
  const zeros = "0".repeat(1_000_000);
  for (const rest of [`.${zeros}`, `${zeros}e-1000000`, `e${zeros}`, `e1${zeros}`])
    expect(() => fromJson(`9007199254740993${rest}`)).toThrow(/^.{1,200}$/);
  expect(fromJson(`9007199254740993.${zeros}1`)).toBe(9007199254740994);
});

test("a rejected value keeps its whole batch out of the queue", async () => {
  const { queue } = await start();
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  await expect(queue.push(cycle)).rejects.toThrow("circular");
  const batch = queue.pushAll([{ value: 1 }, { value: new Set([1]) }]);
  await expect(batch).rejects.toMatchObject({ code: "INVALID_PARAMETER" });
  expect(await queue.claim({ waitMs: 0 })).toEqual([]);
});

test("invalid UTF-8 fails the attempt, and the listing contains the bytes", async () => {
  const { hf, queue } = await start();
  const latin1 = new Uint8Array(Buffer.from('"Müller"', "latin1"));
  await hf.call("queue.push", { name: "q", value: latin1 });
  await queue.push("a real \ufffd");
  expect(await queue.claim({ limit: 2 })).toMatchObject([{ value: "a real \ufffd" }]);
  await expect.poll(() => queue.inspect()).toMatchObject({ claimed: 1 });
  const listed = [];
  for await (const { bytes, error } of queue.items()) listed.push([bytes && [...bytes], error]);
  expect(listed[0]).toEqual([[...latin1], expect.stringContaining("not valid UTF-8")]);
});

test("a registry stores its values like a queue", async () => {
  const { hf } = await start();
  const registry = hf.registry("api");
  await expect(registry.register(new Set([1]))).rejects.toThrow("Set");
  const instance = await registry.register({ shard: 2n ** 60n + 1n });
  await expect(instance.update(new Map())).rejects.toThrow("Map");
  const members = await registry.members();
  expect(members.list).toMatchObject([{ value: { shard: 2n ** 60n + 1n } }]);
  members.close();
});

test("a registry lists an instance whose JSON begins with a byte order mark", async () => {
  const { hf } = await start();
  const value = "x".repeat(100);
  await hf.kv.put("api/a", `\ufeff"${value}"`);
  const members = await hf.registry("api").members();
  expect(members.list).toMatchObject([{ id: "a", value }]);
  members.close();
});
