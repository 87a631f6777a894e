/**
 * Small programs that use each client as it is shipped. A program reads lines of the form
 * `COMMAND NAME DATA`, and answers each with one line. The name, the data and the answer are in
 * base64. A program exits if a call fails.
 *
 * The commands are `put` and `get` for a key, `push` and `take` for the bytes of an item, `parse`
 * for an item that is a JSON string, and `purge` for the group in the data. TypeScript and Python
 * also have `lock`, which does not wait, and `unlock`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { ROOT } from "../../../scripts/test/commands.js";

export const BUNDLED_CLIENT = join(ROOT, "dist/client/cjs/index.cjs");

export const source = (name: string) => join(ROOT, "test/e2e/bytes/programs", name);

export interface Program {
  ask(command: string, name?: string, data?: string | Buffer): Promise<Buffer>;
  close(): Promise<unknown>;
}

export function start([command = "", ...args]: readonly string[], env: NodeJS.ProcessEnv): Program {
  const child = spawn(command, args, { env: { ...process.env, ...env } });
  const exit = once(child, "close");
  let errors = "";
  child.stderr.on("data", piece => (errors += piece));
  child.stdin.on("error", () => {}); // The missing answer reports the exit.
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const base64 = (data: string | Buffer) => Buffer.from(data).toString("base64");
  return {
    async ask(word, name = "", data = "") {
      child.stdin.write(`${word} ${base64(name)} ${base64(data)}\n`);
      const { value, done } = await lines.next();
      if (done !== true) return Buffer.from(value, "base64");
      await exit;
      throw new Error(`${word} ${name} has failed in ${args.at(-1) ?? command}: ${errors}`);
    },
    close() {
      child.kill("SIGKILL");
      return exit;
    },
  };
}

export const startTypeScript = (url: string, bundle = BUNDLED_CLIENT, env = {}): Program =>
  start([process.execPath, source("program.js")], {
    HOLDFAST_ENDPOINTS: url,
    BYTES_CLIENT: bundle,
    ...env,
  });
