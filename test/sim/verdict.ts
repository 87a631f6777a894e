/** The result of one run: figures, and the violation as text and as a kind that can be compared. */
import { type Category, Violation } from "./truth.js";

export interface Broken {
  readonly category: Category;
  /** The same for every seed with the same violation: names and numbers are left out. */
  readonly kind: string;
  readonly what: string;
  /** With the state of all nodes and the last notes. */
  readonly details: string;
}

export interface Verdict {
  readonly seed: number;
  readonly digest: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly cpuMs: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly sometimes: Readonly<Record<string, number>>;
  readonly violation: Broken | null;
}

/** Returns the CPU time of this process, so that a busy machine makes no run look slow. */
export function cpuMsSince(started: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(started);
  return (user + system) / 1000;
}

export function brokenBy(error: unknown, context: string): Broken {
  const { name, message, stack } = error as Error;
  const what = error instanceof Violation ? message : `${name}: ${message}`;
  const shown = error instanceof Violation ? message : String(stack);
  return { category: categoryOf(error), kind: kindOf(what), what, details: `${shown}\n${context}` };
}

/** The product may wrap a violation. Any other exception counts as a violation of safety. */
function categoryOf(error: unknown): Category {
  if (error instanceof Violation) return error.category;
  return error instanceof Error ? categoryOf(error.cause) : "safety";
}

/** Replaces everything that differs between seeds by a dot. */
export function kindOf(what: string): string {
  return what
    .replace(/\(.*\)/g, "")
    .split(/\s+/)
    .map(word => (/[\d/@|]|\w:\w/.test(word) ? "…" : word))
    .join(" ")
    .replace(/(… ?)+/g, "… ")
    .trim();
}
