/** Random steps that concentrate on a few features, so that they reach deep states. */
import {
  type Caller,
  type Command,
  isActiveRequest,
  type RequestIdentity,
} from "../../../src/state/index.js";
import type { Step } from "../driver.js";
import { commandsOf } from "../random/commands.js";
import type { Dice } from "../random/dice.js";
import { commandsOfOneJob } from "../random/one-job.js";
import { NAMES, Subjects } from "../random/subjects.js";
import { keyCommand } from "./key-commands.js";
import type { LogWriter } from "./log-writer.js";
import { QueueCommands } from "./queue-commands.js";

/** The kinds of commands that each theme prefers. `everything` includes new commands. */
export const THEMES = {
  locks: /^(lock|election|lease\.grant)/,
  leases: /^(lock|lease|kv\.(put|append|deleteUnchanged))/,
  keys: /^(kv|lease|lock\.acquire)/,
  jobs: /^(job\.(?!forget)|slot\.finish|lease|lock\.break)/,
  runs: /^(slot|job|lease\.(grant|expire)|lock\.(break|annotate))/,
  queues: /^(queue|sequence|lease)/,
  partitions: /^(partition|diagnosis|lease\.(grant|revoke))/,
  access: /^(access|lease\.grant|partition\.join|queue\.(push|claim)|slot\.claim)/,
  everything: /./,
} as const;
export type Theme = keyof typeof THEMES;

export class Workload {
  readonly #of: Subjects;
  readonly #any: () => Command;
  readonly #special: (() => Command) | undefined;
  readonly #sent: Step[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #identityOdds: number;

  constructor(
    readonly log: LogWriter,
    readonly dice: Dice,
    readonly theme: Theme,
  ) {
    const of = new Subjects(dice, () => log.machine);
    const names = NAMES.slice(0, dice.one(1, 2, 3, 5));
    const { grant } = of;
    of.name = () => dice.one(...names);
    // The examples do not find the claims on runs.
    of.grant = () => {
      const requests = log.state.kv.values("", null).filter(isActiveRequest);
      const usesAny = requests.length > 0 && (theme === "jobs" || theme === "runs" || dice.in(5));
      return usesAny ? { key: dice.one(...requests).key } : grant();
    };
    this.#of = of;
    this.#special = this.#specialCommands();
    this.#any = commandsOf(of, true);
    this.#identityOdds = dice.one(1, 3, 20, 20);
  }

  command(): Command {
    const { dice } = this;
    if (dice.in(15)) return this.#any();
    if (this.#special !== undefined && !dice.in(3)) return this.#special();
    for (;;) {
      const command = this.#any();
      if (THEMES[this.theme].test(command.kind)) return this.#nearNow(command);
    }
  }

  /** Returns a new command with a caller and perhaps an identity, or retries a recent step. */
  step(): Step {
    const { dice } = this;
    const hasIdentity = dice.in(this.#identityOdds);
    if (hasIdentity && this.#sent.length > 0 && dice.in(4)) {
      const retry = dice.one(...this.#sent.slice(-6));
      if (!dice.in(5)) return retry;
      return { ...retry, ...dice.one({ command: this.command() }, { caller: this.#caller() }) };
    }

    const step = { command: this.command(), caller: this.#caller() };
    if (!hasIdentity) return step;
    const identified = { ...step, request: this.#identity() };
    this.#sent.push(identified);
    return identified;
  }

  #specialCommands(): (() => Command) | undefined {
    const { dice, log, theme } = this;
    if (theme === "keys") return () => keyCommand(this.#of);
    if (theme === "jobs") return commandsOfOneJob(this.#of, () => log.machine);
    if (theme !== "queues") return undefined;
    const mix = {
      tenants: !dice.in(3),
      crashes: dice.in(3),
      sequences: dice.in(2),
      keys: dice.in(2),
    };
    const commands = new QueueCommands(log, dice, mix);
    return () => commands.next();
  }

  /** Replaces some constants of the examples with values near the current time or log index. */
  #nearNow(command: Command): Command {
    const { dice, log } = this;
    if (dice.in(2)) return command;
    const slot = (Math.floor(log.wallMs / 1_000) + 1 - dice.below(5)) * 1_000;
    switch (command.kind) {
      case "slot.claim":
        return { ...command, slot, ...dice.maybe(3, () => ({ lateMs: 1_000 })) };
      case "job.due":
        return { ...command, nowMs: log.wallMs, nextMs: [slot + 3_000] };
      case "job.define": {
        const change = dice.one({ maxRunMs: 3_000 }, { cron: "", everyMs: 1_000 });
        return { ...command, definition: { ...command.definition, ...change } };
      }
      case "lease.expire":
        return { ...command, asOfIndex: Math.max(0, log.machine.appliedIndex - dice.below(4)) };
      default:
        return command;
    }
  }

  #caller(): Caller {
    const { dice, log } = this;
    const name = dice.in(30) ? "" : dice.one("root", "root", "ana", "ana", "ana", "bob");
    const user = log.machine.access.users.get(name)?.id ?? 0;
    return { user, credential: dice.in(20) ? 16 + dice.below(12) : 0 };
  }

  #identity(): RequestIdentity {
    const { dice } = this;
    if (dice.in(4)) return { key: `i${dice.below(30)}`, fingerprint: dice.in(9) ? "g" : "f" };
    const client = dice.one("1", "1", "1", "2", "3", "4").padStart(16, "0");
    const number = (this.#numbers.get(client) ?? 0) + dice.one(1, 1, 1, 3);
    this.#numbers.set(client, number);
    const low = Math.max(0, number - dice.one(0, 3, 6, 100));
    return { client, number, low, ...dice.maybe(3, () => ({ lease: this.#of.lease() })) };
  }
}
