/** Loads and runs one command, and sets the exit code. */
import { readFileSync } from "node:fs";
import { Command } from "commander";
import { buildVersion } from "holdfast-protocol";
import { encodingProblem } from "./argument-encoding.js";
import { split } from "./command-line.js";
import { CLUSTER, commandsFor, OTHERS } from "./command-table.js";
import { withUsageCode } from "./frame/program.js";
import { detectShortWrites, endWithOutput } from "./frame/reader.js";

const version = (): string =>
  buildVersion(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));

const VERSION_FLAGS = ["--version", "-V"];

const HELP = `
Commands that connect to a cluster accept --endpoints, --timeout and --json,
before or after the command name.
Durations require a unit, as in 500ms, 30s, 5m, 1h30m or 1d.
Every node serves a web UI at /ui, by default http://127.0.0.1:2379/ui.
The manual is at /docs/, by default http://127.0.0.1:2379/docs/.`;

async function program(name: string, afterDashes: readonly string[]): Promise<Command> {
  const holdfast = withUsageCode(new Command("holdfast"))
    .description(
      "Distributed locks, leader elections, scheduled jobs and an ordered key-value store.",
    )
    .version(version())
    .commandsGroup(OTHERS)
    .helpCommand(true) // List the `help` command in the `OTHERS` group.
    .enablePositionalOptions()
    .showHelpAfterError("(holdfast --help lists the commands)")
    .addHelpText("after", HELP);
  const commands = VERSION_FLAGS.includes(name) ? [] : await commandsFor(name);
  for (const make of commands) holdfast.addCommand(make(afterDashes));
  // `serve` is declared here only so that it appears in the help. main.ts handles the command.
  holdfast
    .command("serve")
    .helpGroup(CLUSTER)
    .description("Run one node of a cluster (holdfast serve --help lists its flags).");
  return holdfast;
}

export async function run(argv: readonly string[]): Promise<void> {
  detectShortWrites();
  process.stdout.on("error", endWithOutput);
  // A closed stderr must not crash this process, because CMD may be running.
  process.stderr.on("error", () => {});
  // Treat an empty variable as unset.
  if (process.env.HOLDFAST_ENDPOINTS === "") delete process.env.HOLDFAST_ENDPOINTS;
  const { own, afterDashes } = split(argv);
  const holdfast = await program(own[0] ?? "", afterDashes);
  const problem = encodingProblem();
  // The command itself reports the error, because its exit code and JSON format apply.
  if (problem !== null)
    holdfast.hook("preAction", (_, command) => command.error(`error: ${problem}`));
  await holdfast.parseAsync([...own], { from: "user" });
}
