/**
 * The flags of `holdfast serve`: etcd's names, `--flag=value` or `--flag value`, each also as an
 * environment variable (`--data-dir` is `HOLDFAST_DATA_DIR`). Text only: configuration.ts checks
 * it.
 */
import { Command, Option } from "commander";
import { etcdOnlyIn, withTwoDashes } from "./etcd-flags.js";
import type { Flags } from "./flag-values.js";

export type { Flags };

const VALUE_FLAGS: readonly (readonly [flag: string, value: string, says: string])[] = [
  ["name", "name", 'this member\'s name (default "default")'],
  ["data-dir", "dir", "where the log and snapshots live (default <name>.holdfast)"],
  [
    "listen-peer-urls",
    "urls",
    "where other members reach this one (default http://127.0.0.1:2380)",
  ],
  [
    "initial-advertise-peer-urls",
    "urls",
    "peer URLs that the other members dial (default: those listened on; for 0.0.0.0 this machine's address)",
  ],
  ["listen-client-urls", "urls", "where clients reach this one (default http://127.0.0.1:2379)"],
  [
    "advertise-client-urls",
    "urls",
    "client URLs that clients are given (default: those listened on; for 0.0.0.0 this machine's address)",
  ],
  [
    "listen-metrics-urls",
    "urls",
    "additional URLs that serve only /metrics, /health, /livez and /readyz",
  ],
  [
    "initial-cluster",
    "n1=url,n2=url",
    "the members with their peer URLs: all first ones, or those to join (default: this one alone)",
  ],
  [
    "initial-cluster-state",
    "new|existing",
    "whether the cluster is being made now, or this member was added to it (default new)",
  ],
  [
    "initial-cluster-token",
    "text",
    "shared by the members of one cluster; keeps nodes of other clusters out",
  ],
  [
    "discovery",
    "url",
    "in place of --initial-cluster: the URL by which the first members find each other",
  ],
  ["discovery-endpoints", "urls", "the same with the v3 API: clusters that know the token"],
  ["discovery-token", "token", "for --discovery-endpoints"],
  [
    "discovery-srv",
    "domain",
    "in place of --initial-cluster: the whole name of the domain with the members' records",
  ],
  ["discovery-srv-name", "name", "ends the records' names: _etcd-server-<name>._tcp"],
  ["allowed-origins", "origins", "web origins whose pages may talk to this node, or *"],
  ["allowed-hosts", "hosts", "further host names that clients may address this node by"],
  [
    "snapshot-after-bytes",
    "bytes",
    "log written between two snapshots, 65536 to 2^34 (default 67108864)",
  ],
  [
    "history-bytes",
    "bytes",
    "how much of past changes can be read and watched, 1048576 to 2^32, up to a quarter of the state's limit (default 67108864)",
  ],
  [
    "history-revisions",
    "revisions",
    "the same by revisions, whichever is less, 1000 to 10^9 (default 100000)",
  ],
  [
    "quiet-time",
    "duration",
    "after --force-new-cluster: for so long nothing is granted (default: the longest lease of a lock or item, 1m at least)",
  ],
  [
    "skip-command",
    "ids",
    "when a command ends every member: skip it, as the last message of the member says",
  ],
  ["socket-threads", "number", "threads for the connections of clients, 0 to 16 (default 0)"],
  ["log-level", "level", "trace, debug, info, warn, error or silent (default info)"],
  [
    "audit-log",
    "file",
    "a JSON line for each change of rights, members and settings, each lock that was broken, and what was refused; - is standard output",
  ],
  ["cert-file", "file", "certificate (PEM) that clients are shown at https:// URLs"],
  ["key-file", "file", "its private key"],
  ["trusted-ca-file", "file", "serve only clients with a certificate of the CAs in this file"],
  ["client-crl-file", "file", "revoked certificates of clients: a list (CRL) of each of these CAs"],
  ["peer-cert-file", "file", "certificate that this member shows to the others"],
  ["peer-key-file", "file", "its private key"],
  ["peer-trusted-ca-file", "file", "the CAs of the members: others are refused"],
  ["peer-crl-file", "file", "revoked certificates of members: a list (CRL) of each of these CAs"],
  [
    "peer-cert-allowed-cn",
    "names",
    "accept members' certificates of these CAs only with one of these common names",
  ],
  [
    "peer-tls",
    "prefer|require",
    "prefer: also members without TLS, while a cluster moves to it (default require, with --peer-cert-file)",
  ],
  ["cipher-suites", "names", "for TLS 1.2, by their names in Go (default: those of Node)"],
  ["tls-min-version", "version", "TLS1.2 or TLS1.3 (default TLS1.2)"],
  [
    "config-file",
    "file",
    "these flags as YAML, by their names; flags and HOLDFAST_ variables take precedence",
  ],
];

/** On or off. */
const SWITCHES: readonly (readonly [flag: string, says: string])[] = [
  ["client-cert-auth", "require certificates of clients: follows from --trusted-ca-file"],
  ["peer-client-cert-auth", "always on: members must have certificates if this one has"],
  [
    "auto-tls",
    "make a certificate for clients, in the data directory, if --cert-file is not given",
  ],
  [
    "peer-auto-tls",
    "encrypt the traffic between members without --peer-cert-file. Anybody could still be a member",
  ],
  [
    "blocking-writes",
    "write small batches of the log on the main thread: lower latency on a fast disk, but a disk that stalls then also stops keep-alives",
  ],
  ["insecure", "allow everybody who reaches a port beyond loopback to use it"],
  [
    "force-new-cluster",
    "when a majority is lost for good: go on alone with this member's data. For one start only",
  ],
];

export function environmentName(flag: string): string {
  return `HOLDFAST_${flag.replaceAll("-", "_").toUpperCase()}`;
}

export const FLAG_NAMES: readonly string[] = [...VALUE_FLAGS, ...SWITCHES].map(([flag]) => flag);

/** `data-dir` is `dataDir` among the {@link Flags}. */
export const fieldOf = (flag: string): string =>
  flag.replace(/-(.)/g, (_all, letter: string) => letter.toUpperCase());

/** For all flags. */
export const environmentNames = (): readonly string[] => FLAG_NAMES.map(environmentName);

/** One of them for another command, with its variable. */
export function optionOf(name: string): Option {
  const found = VALUE_FLAGS.find(([flag]) => flag === name);
  if (found === undefined) throw new Error(`there is no flag ${name}`);
  const [flag, value, says] = found;
  return new Option(`--${flag} <${value}>`, says).env(environmentName(flag));
}

/** Parses the words of the command line: also those of a unit that was written for etcd. */
export function parseServe(words: readonly string[], act: (flags: Flags) => void): void {
  const ignored = etcdOnlyIn(words);
  const command = serveCommand(flags => act(withoutIgnored(flags, ignored)));
  for (const name of ignored) command.addOption(new Option(`--${name} [value]`).hideHelp());
  command.parse(withTwoDashes(words, FLAG_NAMES), { from: "user" });
}

function withoutIgnored(flags: Flags, ignored: readonly string[]): Flags {
  if (ignored.length === 0) return flags;
  const rest = { ...flags } as Record<string, unknown>;
  const ofEtcd: Record<string, string> = {};
  for (const name of ignored) {
    ofEtcd[name] = String(rest[fieldOf(name)]);
    delete rest[fieldOf(name)];
  }
  return { ...rest, ofEtcd };
}

/** The command that parses them; `act` gets what was given. Usage errors exit with 2. */
export function serveCommand(act: (flags: Flags) => void): Command {
  const command = new Command("holdfast serve")
    .description("Run one node. With no flags: a durable single node on loopback.")
    .allowExcessArguments(false)
    .exitOverride(error => process.exit(error.exitCode === 0 ? 0 : 2))
    .showHelpAfterError("(holdfast serve --help lists the flags)");
  for (const [flag] of VALUE_FLAGS) command.addOption(optionOf(flag));
  for (const [flag, says] of SWITCHES)
    command.addOption(new Option(`--${flag} [bool]`, says).env(environmentName(flag)));
  command.addOption(new Option("--supervised").hideHelp());
  return command.action((flags: Flags) => act(flags));
}
