/**
 * `backup save` writes the cluster's state to a file. The other backup commands need no Holdfast
 * cluster and are implemented by the server (see ../frame/server-program.ts). They are declared
 * here only so that they appear in the help, and ../verbs.ts translates their aliases.
 */
import { Command } from "commander";
import { type CommonOptions, complain, say } from "../frame/context.js";
import { namespaceOf } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import {
  action,
  clusterCommand,
  describeTimeout,
  familyCommand,
  withUsageCode,
} from "../frame/program.js";
import { saveBackup } from "./save.js";

interface SaveOptions extends CommonOptions {
  readonly local?: boolean;
}

function save(): Command {
  const command = clusterCommand("save", "Write a consistent backup of the running cluster.")
    .argument("<file>", "output file, replaced once the backup is complete (- for stdout)")
    .option(
      "--local",
      "save the state of one node, even without a quorum; recent writes may be missing",
    );
  describeTimeout(command, "how long a node may be silent (default 10s)");
  return action<SaveOptions>(command, async ([file = ""], options) => {
    if (file === "") return complain("the output file name is empty", options);
    const outcome = await saveBackup(file, { ...options, warn: text => say(printable(text)) });
    if (!("failure" in outcome)) {
      const { sizeBytes, revision, endpoint } = outcome;
      if (options.json === true && file !== "-")
        process.stdout.write(`${JSON.stringify({ file, sizeBytes, revision, endpoint })}\n`);
      else if (file !== "-")
        process.stdout.write(`saved revision ${revision} from ${endpoint}, ${sizeBytes} bytes\n`);
      const namespace = namespaceOf(options.endpoints);
      if (namespace !== "")
        say(`the backup contains the whole cluster, not only the namespace ${namespace}`);
      return EXIT.done;
    }
    const { code, message, exitCode } = outcome.failure;
    say(printable(message));
    if (options.json === true && file !== "-")
      process.stdout.write(`${JSON.stringify({ error: { code, message } })}\n`);
    return exitCode;
  });
}

const offline = (name: string, description: string): Command =>
  withUsageCode(new Command(name)).description(description);

export const backupCommand = (): Command =>
  familyCommand("backup", "Back up a cluster, and restore it.", [
    save(),
    offline("verify", "Verify a backup by reading it completely, as a restore would.").alias(
      "show",
    ),
    offline("restore", "Restore a backup into the data directory of one member of a new cluster."),
    offline("from-etcd", "Copy the keys and leases of a running etcd cluster into a backup."),
  ]);

export const configCommand = (): Command =>
  familyCommand("config", "Inspect a node's configuration file.", [
    offline("check", "Check a node's configuration file and show the resulting settings.").aliases([
      "show",
      "list",
    ]),
  ]);
