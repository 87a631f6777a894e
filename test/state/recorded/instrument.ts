/**
 * Bundles the replay, and adds probes to the state machine's code. Unlike V8's coverage, the probes
 * also report each operand of a condition, and whether a comparison was tested at its boundary.
 */
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { compileFunction } from "node:vm";
import { build, type Plugin, parseSync, type Rolldown } from "vite";
import { type SyntaxNode, visit } from "../../tidy/syntax.js";
import type { replayLog } from "./replay.js";

/** Each probe has one counter for each of its outcomes. */
const OUTCOMES = 3;
const PURE_NAMES = /^(is[A-Z]|was|can[A-Z]|(has|get|some|every|includes|count|stateOf|room)$)/;

export interface Probe {
  /** `decisive` counts if the left operand of `&&` or `||` alone determined the result. */
  readonly kind: "call" | "condition" | "fallback" | "boundary" | "decisive";
  readonly file: string;
  readonly node: SyntaxNode;
  /** The index of the probe's first counter. */
  readonly counter: number;
}

export interface Instrumented {
  readonly program: unknown;
  readonly probes: readonly Probe[];
  readonly counters: Uint32Array;
  readonly replayLog: typeof replayLog;
}

const RUNTIME = `"use strict";
const $source = () => {};
const $operands = [];
const $condition = (at, value) => ($counters[value ? at : at + 1]++, value);
const $fallback = (at, value) => ($counters[value == null ? at : at + 1]++, value);
const $ignored = $counters.slice();
const $decisive = (at, isOr, right, left) => {
  if (Boolean(left) !== isOr || $counters[at] > 0 || $counters === $ignored) return left;
  const counters = $counters;
  $counters = $ignored;
  const depth = $operands.length;
  let differs = true;
  try { differs = Boolean(right()) !== isOr; } catch {}
  $operands.length = depth;
  $counters = counters;
  if (differs) counters[at]++;
  return left;
};
const $left = value => ($operands.push(value), value);
const $boundary = (at, right) => {
  const left = $operands.pop();
  if (left === right) $counters[at]++;
  else if (typeof left === "number" && Math.abs(left - right) === 1)
    $counters[left < right ? at + 1 : at + 2]++;
  return right;
};`;

export const isFunction = ({ type }: SyntaxNode): boolean => type.includes("Function");

/** Marks where each file begins. The bundler's own comments omit some files. */
const markSources: Plugin = {
  name: "mark-sources",
  transform: (code, id) =>
    id.endsWith(".ts")
      ? `$source(${JSON.stringify(id.replace(/.*\/(?=(src|test)\/)/, ""))});\n${code}`
      : null,
};

/** The bundler omits the functions that the replay cannot call, such as most reads. */
export async function bundleReplay(): Promise<string> {
  const conditions = ["holdfast-source", "module", "node"];
  const { output } = (await build({
    configFile: false,
    plugins: [markSources],
    logLevel: "error",
    ssr: { noExternal: [/^holdfast/], resolve: { conditions } },
    build: {
      ssr: fileURLToPath(new URL("replay.ts", import.meta.url)),
      write: false,
      target: "esnext",
      rolldownOptions: { output: { format: "cjs" } },
    },
  })) as Rolldown.RolldownOutput;
  return output[0].code;
}

/** Guesses from names that an expression changes nothing. A wrong guess makes the replay fail. */
function isPure(expression: unknown): boolean {
  let hasEffect = false;
  visit(expression, ({ type, callee }) => {
    const { name, property } = (callee ?? {}) as { name?: string; property?: { name: string } };
    hasEffect ||=
      type === "CallExpression"
        ? !PURE_NAMES.test(name ?? property?.name ?? "")
        : /^(Assignment|Update|Yield)/.test(type);
  });
  return !hasEffect;
}

function probesOf(code: string, program: unknown): Probe[] {
  const regions = [...code.matchAll(/^\$source\("(.+)"\)/gm)];
  const probes: Probe[] = [];
  const add = (kind: Probe["kind"], node: SyntaxNode) => {
    const file = regions.findLast(({ index }) => index < node.start)?.[1] ?? "";
    // The digest would run a probe for every byte of a snapshot.
    if (file.includes("src/state/") && !file.endsWith("/digest.ts"))
      probes.push({ kind, file, node, counter: probes.length * OUTCOMES });
  };

  visit(program, node => {
    if (isFunction(node)) add("call", node);
    else if (node.test && node.type !== "SwitchCase") add("condition", node.test as SyntaxNode);
    else if (node.operator === "??") add("fallback", node.left as SyntaxNode);
    else if (/^[<>]=?$/.test(String(node.operator))) add("boundary", node);
    else if (node.type === "LogicalExpression") {
      if (isPure(node.right)) add("decisive", node);
      for (const operand of [node.left, node.right]) add("condition", operand as SyntaxNode);
    }
  });
  if (probes.length === 0) throw new Error("the bundle contains no code of src/state");
  return probes;
}

function withProbes(code: string, probes: readonly Probe[]): string {
  const insertions = new Map<number, string>();
  const insert = (at: number, text: string) =>
    insertions.set(at, (insertions.get(at) ?? "") + text);
  // Outer expressions come first, so their calls open first.
  const wrap = (node: unknown, opening: string) => {
    const { start, end } = node as SyntaxNode;
    insert(start, ` ${opening}(`);
    insert(Number(end), "))");
  };

  for (const { kind, node, counter } of probes) {
    const body = node.body as SyntaxNode;
    if (kind === "boundary") {
      wrap(node.left, "$left(");
      wrap(node.right, `$boundary(${counter},`);
    } else if (kind === "decisive") {
      const { start, end } = node.right as SyntaxNode;
      const right = code.slice(start, Number(end));
      wrap(node.left, `$decisive(${counter},${node.operator === "||"},()=>(${right}),`);
    } else if (kind !== "call") wrap(node, `$${kind}(${counter},`);
    else if (body.type === "BlockStatement") insert(body.start + 1, `$counters[${counter}]++;`);
    else wrap(body, `($counters[${counter}]++,`);
  }

  const offsets = [0, ...insertions.keys()].sort((a, b) => a - b);
  return offsets
    .map((at, n) => (insertions.get(at) ?? "") + code.slice(at, offsets[n + 1]))
    .join("");
}

export function instrument(code: string): Instrumented {
  const { program } = parseSync("replay.cjs", code);
  const probes = probesOf(code, program);
  const counters = new Uint32Array(probes.length * OUTCOMES);
  const exports = {} as Pick<Instrumented, "replayLog">;
  const parameters = ["exports", "require", "$counters"];
  const load = compileFunction(RUNTIME + withProbes(code, probes), parameters);
  load(exports, createRequire(import.meta.url), counters);
  return { program, probes, counters, replayLog: exports.replayLog };
}
