/**
 * Detects a `--key` that was meant as an item's dedupe key. The option names the TLS key, and is
 * ignored without a client certificate.
 */
import { existsSync } from "node:fs";
import type { Command } from "commander";
import { endpointsOption, nameArgument } from "../output/name-argument.js";
import { warn } from "../program.js";

const PATH_OR_KEY_FILE = /[/\\]|\.(pem|key|crt|cer|der|p8|pk8|pkcs8|p12|pfx|priv)$/i;

function adviceOn(command: Command, key: string): string {
  const [name = ""] = command.args;
  const where = endpointsOption(command.opts());
  const cancel = `holdfast queue cancel ${nameArgument(name)} ${nameArgument(key, "KEY")}${where}`;
  const find = `holdfast queue find ${nameArgument(name)} ${nameArgument(key, "KEY")}${where}`;
  switch (command.name()) {
    case "push":
      return "to give the item a key, use --dedupe";
    case "purge":
    case "drop-keys":
      return `to delete the item of a dedupe key, run: ${cancel}`;
    case "requeue":
      return `to retry one item, pass the ID that this command shows: ${find}`;
    default:
      return `to show the item of a dedupe key, run: ${find}`;
  }
}

/** Exits with a usage error if ignoring the option would widen a purge or a requeue. */
export function checkKeyOption(command: Command): void {
  const { key, cert } = command.opts<{ key?: string; cert?: string }>();
  if (command.getOptionValueSource("key") !== "cli" || !key || cert || existsSync(key)) return;
  const message = `--key is the private key for --cert, and selects no item; ${adviceOn(command, key)}`;
  const hasIds = command.args.length > 1;
  const isWidened = ["purge", "requeue"].includes(command.name()) && !hasIds;
  // Scripts pass the same TLS options everywhere, even if the file is unused and missing.
  if (isWidened && !PATH_OR_KEY_FILE.test(key)) command.error(`error: ${message}`);
  else if (process.stderr.isTTY) warn(message);
}
