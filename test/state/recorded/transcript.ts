/**
 * Digests the results of commands, and the events that tell a client what it holds. Events that
 * only feed metrics or wake waiters are omitted, because a release may change them.
 *
 * A result is stored for retries, so all of its fields and messages are part of the state.
 */
import { createHash } from "node:crypto";
import {
  type CommandResult,
  KvRecord,
  type MachineOutput,
  SILENT,
} from "../../../src/state/index.js";

const EVENTS = [
  "leaseGranted",
  "leaseEnded",
  "granted",
  "grantEnded",
  "waitEnded",
  "yieldAsked",
  "moved",
  "claimExecuted",
  "claimEnded",
] as const satisfies (keyof MachineOutput)[];

/** Decides whether an event's field, such as `granted.token`, is part of the digest. */
export type FieldFilter = (field: string) => boolean;

export class Transcript {
  readonly output: MachineOutput = { ...SILENT };
  readonly #hash = createHash("sha256");
  readonly #includes: FieldFilter;
  #results: CommandResult[] = [];

  constructor(includes: FieldFilter) {
    this.#includes = includes;
    for (const event of EVENTS)
      this.output[event] = (...values: unknown[]) => this.#add(event, values);
    this.output.wrote = ({ key, revision }) => this.#add("wrote", [key, revision]);
    this.output.answer = (_boot, number, result) => {
      this.#results.push(result);
      this.#add(result.kind, [number, result], () => true);
    };
  }

  takeResults(): CommandResult[] {
    return this.#results.splice(0);
  }

  digest(): string {
    return this.#hash.copy().digest("hex");
  }

  #add(name: string, values: unknown[], includes = this.#includes): void {
    this.#hash.update(name + this.#textOf(name, values, includes));
  }

  #textOf(parent: string, value: unknown, includes: FieldFilter): string {
    if (typeof value !== "object" || value === null) return JSON.stringify(value);
    if (Array.isArray(value)) return `[${value.map(one => this.#textOf(parent, one, includes))}]`;
    if (value instanceof KvRecord)
      return JSON.stringify([value.key, value.value, value.modRevision]);

    let text = "";
    for (const name of Object.keys(value).sort()) {
      const field: unknown = Reflect.get(value, name);
      if (field !== undefined && includes(`${parent}.${name}`))
        text += `${name}:${this.#textOf(name, field, includes)},`;
    }
    return `{${text}}`;
  }
}
