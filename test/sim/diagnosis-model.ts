/**
 * An independent model of the replicated data behind the diagnosis, for the names that
 * declarations.ts uses. After each command that concerns them, the state must contain exactly the
 * model's mutes, declarations and items. The usual hold time of every lock must follow from the
 * grants that ended normally.
 */
import {
  type Command,
  type CommandResult,
  expectationOf,
  listQueueItems,
  muteOf,
  type RequestEnd,
  type StateMachine,
  usualOf,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";

/** Each name is a prefix of the next name. */
export const NAMES = ["a", "a b", "a b/c"] as const;
export const KINDS = ["lock", "election", "queue"] as const;
export const CODES = ["", "wait-long", "deadlock"] as const;
/** A queue without workers, and a lock that is never asked to yield. */
export const DELAYING = "delaying";
export const TIMED = "timed";

/** A hold of this length is always recorded. */
const RECORDED_MS = 1_000;
const NORMAL_ENDS: readonly string[] = ["released", "deleted", "revoked"];

type Of<Kind> = Extract<Command, { readonly kind: Kind }>;
type TwoLongest = readonly [longestMs: number, secondMs: number];

const withHold = ([longestMs, secondMs]: TwoLongest, ms: number): TwoLongest => [
  Math.max(longestMs, ms),
  Math.max(secondMs, Math.min(longestMs, ms)),
];
const idOf = (subject: string, name: string): string =>
  `${subject === "election" ? "lock" : subject} "${name}"`;
const declared = ({
  holdMs = 0,
  waitMs = 0,
  permanent = false,
}: Partial<Pick<Of<"diagnosis.expect">, "holdMs" | "waitMs" | "permanent">> = {}): string =>
  JSON.stringify({ holdMs, waitMs, permanent });

export class DiagnosisModel {
  readonly #machine: StateMachine;
  readonly #fail: (what: string) => never;
  /** The wall-clock time at which each mute expires, by subject and code. */
  readonly #mutes = new Map<string, Map<string, number>>();
  readonly #declarations = new Map<string, string>();
  /** The cluster time at which each item of `DELAYING` is due, by item id. */
  readonly #dueMs = new Map<number, number>();
  /** The longest normal holds of each lock, and those holds of `TIMED` that must be recorded. */
  readonly #holds = new Map<string, TwoLongest>();
  #recorded: TwoLongest = [0, 0];

  constructor(machine: StateMachine, fail: (what: string) => never) {
    this.#machine = machine;
    this.#fail = fail;
  }

  answered(command: Command | null, result: CommandResult, again: boolean): void {
    if (command === null || again || result.kind === "refused") return;
    if (command.kind === "diagnosis.mute") this.#mute(command);
    else if (command.kind === "diagnosis.unmute") this.#unmute(command, result);
    else if (command.kind === "diagnosis.expect") this.#expect(command);
    else if (command.kind === "queue.push" && command.name === DELAYING)
      this.#push(command, result);
    else if (command.kind === "queue.purge" && command.name === DELAYING) this.#purge(command);
  }

  grantEnded({ name, reason, heldMs }: RequestEnd): void {
    const before = this.#holds.get(name) ?? [0, 0];
    const isNormal = NORMAL_ENDS.includes(reason);
    const [longestMs, secondMs] = isNormal ? withHold(before, heldMs) : before;
    this.#holds.set(name, [longestMs, secondMs]);
    const usual = usualOf(this.#machine.state, "hold", name) ?? { usualMs: 0, longestMs: 0 };
    const found = `the usual hold of ${name} is ${usual.usualMs} ms, at most ${usual.longestMs} ms`;
    if (usual.longestMs > longestMs || usual.usualMs > secondMs)
      this.#fail(`${found}, but its longest normal holds took ${longestMs} and ${secondMs} ms`);
    if (name !== TIMED || !isNormal || heldMs < RECORDED_MS || this.#machine.entryFormat < 5)
      return;
    this.#recorded = withHold(this.#recorded, heldMs);
    if (usual.longestMs < this.#recorded[0] || usual.usualMs < this.#recorded[1])
      this.#fail(`${found}, but it was held for ${this.#recorded.join(" and ")} ms`);
    if (usual.usualMs > 0) sometimes("a usual hold time was learned");
  }

  #mutesOf(subject: string, name: string): Map<string, number> {
    const mutes = this.#mutes.get(idOf(subject, name)) ?? new Map<string, number>();
    this.#mutes.set(idOf(subject, name), mutes);
    return mutes;
  }

  #mute({ subject, name, code, forMs }: Of<"diagnosis.mute">): void {
    this.#mutesOf(subject, name).set(code, this.#machine.wallTimeMs + forMs);
    this.#checkMutes();
  }

  #unmute({ subject, name, code }: Of<"diagnosis.unmute">, result: CommandResult): void {
    const mutes = this.#mutesOf(subject, name);
    let count = 0;
    for (const covering of code === "" ? CODES : ["", code]) {
      if ((mutes.get(covering) ?? 0) > this.#machine.wallTimeMs) count++;
      mutes.delete(covering);
    }
    if (result.kind !== "unmuted" || result.count !== count)
      this.#fail(`${count} mutes of ${name} were in force, but got ${JSON.stringify(result)}`);
    if (count > 0) sometimes("a mute was removed before it expired");
    this.#checkMutes();
  }

  #checkMutes(): void {
    const { state, wallTimeMs } = this.#machine;
    for (const subject of KINDS)
      for (const name of NAMES)
        for (const code of CODES) {
          const mutes = this.#mutesOf(subject, name);
          const untilMs = Math.max(wallTimeMs, mutes.get("") ?? 0, mutes.get(code) ?? 0);
          const found = muteOf(state, { subject, name, code }, wallTimeMs)?.untilWallMs;
          if ((found ?? wallTimeMs) !== untilMs)
            this.#fail(`the mute of ${idOf(subject, name)} ends at ${found}, not at ${untilMs}`);
        }
  }

  #expect(command: Of<"diagnosis.expect">): void {
    this.#declarations.set(idOf(command.subject, command.name), declared(command));
    for (const subject of ["lock", "queue"] as const)
      for (const name of NAMES) {
        const wanted = this.#declarations.get(idOf(subject, name)) ?? declared();
        const found = declared(expectationOf(this.#machine.state, subject, name));
        if (found !== wanted)
          this.#fail(`${idOf(subject, name)} is declared as ${found}, not as ${wanted}`);
      }
  }

  #push({ items }: Of<"queue.push">, result: CommandResult): void {
    if (result.kind !== "pushed") return;
    for (const [at, id] of result.ids.entries())
      this.#dueMs.set(id, this.#machine.clusterTimeMs + (items[at]?.delayMs ?? 0));
  }

  #purge({ onlyDelayed }: Of<"queue.purge">): void {
    const { state, clusterTimeMs } = this.#machine;
    const before = this.#dueMs.size;
    for (const [id, dueMs] of this.#dueMs)
      if (onlyDelayed !== true || dueMs > clusterTimeMs) this.#dueMs.delete(id);
    const wanted = [...this.#dueMs.keys()].join();
    const { items } = listQueueItems(state, DELAYING, 0, before + 1);
    const found = items.map(({ id }) => id).join();
    if (found !== wanted) this.#fail(`a purge left the items [${found}], not [${wanted}]`);
    if (items.length > 0 && items.length < before)
      sometimes("a purge spared the items that are due");
  }
}
