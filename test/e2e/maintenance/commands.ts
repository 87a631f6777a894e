/** The commands of `holdfast` that run until they are stopped. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Holdfast, PROGRAM } from "../cli/holdfast.js";
import { Worker } from "../mixes/worker.js";
import { type Items, TTL_SECONDS } from "./busy-program.js";

const TTL = `--ttl=${TTL_SECONDS}s`;
/** The default of 5 s can be too short for the start of `watch` on a busy machine. */
const TIMEOUT = `--timeout=${TTL_SECONDS}s`;
const shell = (script: string): string[] => ["--", "sh", "-c", script];
const HOLD = shell("echo started; exec sleep 3600");

class Command extends Holdfast {
  hasExited = false;

  constructor(args: readonly string[], environment: Record<string, string>) {
    super(args, { environment });
    void this.ended.then(() => {
      this.hasExited = true;
    });
  }

  /** The complete lines of its standard output. */
  get lines(): string[] {
    return this.out.split("\n").slice(0, -1);
  }
}

export interface CommandOptions {
  readonly directory: string;
  readonly env: Record<string, string>;
  /** The watch starts here. The number also keeps the jobs of restarted commands apart. */
  readonly revision: number;
  readonly items: Items;
}

export class Commands {
  readonly each;
  /** `holdfast queue work`, whose script reports its items as the programs do. */
  readonly queue: Worker;
  /** The job of `holdfast cron`, which runs only on request, and fails. */
  readonly failingJob: string;
  handledItems = 0;

  constructor({ directory, env, revision, items }: CommandOptions) {
    this.failingJob = `alarm/${revision}`;
    const crontab = join(directory, "crontab");
    writeFileSync(crontab, `# holdfast: ${this.failingJob} late=1s\n0 0 29 2 * exit 1\n`);
    const start = (...args: string[]) => new Command(args, env);
    this.each = {
      lock: start("lock", "inner", TTL, ...HOLD),
      elect: start("elect", "held/leader", TTL, ...HOLD),
      once: start("once", `held/once-${revision}`, "--cron=0 0 29 2 *", TTL, ...HOLD),
      partitions: start("partitions", "work", "held/set", "--count=1", "--settle=1s", TTL, ...HOLD),
      job: start("job", "work", "tick", "--every=1s", TTL, ...shell("echo ran")),
      cron: start("cron", crontab, "--name=alarm/crontab", TTL),
      watch: start("watch", "doc/", "--prefix", `--from=${revision}`, "--json", TIMEOUT),
      notify: start("notify", `--only=${this.failingJob}`, ...shell("cat")),
    };
    const report = shell('echo "event $(tr -cd 0-9)"');
    const words = [process.execPath, PROGRAM, "queue", "work", "mails", TTL, ...report];
    this.queue = new Worker("queue work", words, env, id => {
      this.handledItems += 1;
      items.report(id);
    });
  }

  /** The commands whose script holds a lock from its start. */
  get holders(): Command[] {
    const { lock, elect, once, partitions } = this.each;
    return [lock, elect, once, partitions];
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    const all = Object.values(this.each);
    for (const command of all) command.signal(signal);
    await Promise.all([...all.map(command => command.ended), this.queue.kill()]);
  }
}
