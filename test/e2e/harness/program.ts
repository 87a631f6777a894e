/** A user's program in a separate process, started as by hand: its output, and its end. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { pathOf } from "../../../scripts/test/programs.js";
import { ROOT } from "../../tidy/repository.js";
import { until } from "./until.js";

const PATIENCE_MS = 60_000;

function interpreterOf(path: string): string {
  if (path.endsWith(".py")) return pathOf("python");
  return path.endsWith(".rb") ? pathOf("ruby") : process.execPath;
}

export class Program {
  /** Its output so far, on stdout and stderr. */
  said = "";
  readonly exit: Promise<number | NodeJS.Signals>;
  readonly #child: ChildProcess;
  readonly #called: string;

  /** `path` is from the root of the repository. An executable's name must end in `.bin`. */
  constructor(path: string, args: readonly string[], env: NodeJS.ProcessEnv) {
    this.#called = [path, ...args].join(" ");
    const interpreter = interpreterOf(path);
    const file = join(ROOT, path);
    const [program, ...script] = path.endsWith(".bin") ? [file] : [interpreter, file];
    const child = spawn(program, [...script, ...args], {
      // Python would leave its compiled files beside the program.
      env: { ...process.env, PYTHONDONTWRITEBYTECODE: "1", ...env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    const hear = (text: string): void => {
      this.said += text;
    };
    child.stdout.setEncoding("utf8").on("data", hear);
    child.stderr.setEncoding("utf8").on("data", hear);
    this.exit = new Promise(resolve => {
      child.once("close", (code, signal) => resolve(signal ?? code ?? -1));
    });
    this.#child = child;
  }

  /** The matching lines, each as its first group. */
  lines(pattern: RegExp): string[] {
    return this.said.split("\n").flatMap(line => pattern.exec(line)?.[1] ?? []);
  }

  /** Waits for a matching line; returns its first group. */
  says(pattern: RegExp): Promise<string> {
    return until(`${pattern}`, () => pattern.exec(this.said)?.[1], PATIENCE_MS).catch(error => {
      throw new Error(`${error}\n${this.#called} said:\n${this.said}`);
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Stops it with SIGTERM; resolves with the exit code. */
  stop(): Promise<number | NodeJS.Signals> {
    this.#child.kill("SIGTERM");
    return this.exit;
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.exit;
  }
}
