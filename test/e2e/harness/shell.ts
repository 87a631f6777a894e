/** One bash into which a test types a page's commands, so that variables and jobs carry over. */
import { spawn } from "node:child_process";
import { onTestFinished } from "vitest";
import { ROOT } from "../../tidy/repository.js";
import { until } from "./until.js";

/** Returns a function that runs commands in the same bash and reports their output and status. */
export function openShell(endpoints: string): (commands: string) => Promise<string> {
  const env = { ...process.env, HOLDFAST_ENDPOINTS: endpoints };
  const shell = spawn("bash", [], { cwd: ROOT, env, detached: true });
  onTestFinished(() => void process.kill(-(shell.pid as number), "SIGKILL"));
  let printed = "";
  shell.stdout.setEncoding("utf8").on("data", text => {
    printed += text;
  });
  return async commands => {
    printed = "";
    shell.stdin.write(`{ ${commands}} </dev/null 2>&1; echo "<exit $?>"\n`);
    await until(`the end of ${commands}`, async () => /<exit \d+>/.test(printed), 120_000);
    return printed;
  };
}
