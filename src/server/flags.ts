/**
 * The flags of `holdfast serve`, which use etcd's names. Each flag also has an environment
 * variable, such as `HOLDFAST_DATA_DIR` for `--data-dir`. configuration.ts validates the values.
 * Every flag also needs a place in flag-groups.ts.
 */
import { Command, Option } from "commander";
import { etcdOnlyIn, withTwoDashes } from "./etcd-flags.js";
import { FLAG_GROUPS } from "./flag-groups.js";
import type { Flags } from "./flag-values.js";

export type { Flags };

const VALUE_FLAGS: readonly (readonly [flag: string, value: string, says: string])[] = [
  ["name", "name", 'name of this member (default "default")'],
  ["data-dir", "dir", "directory for the log and snapshots (default <name>.holdfast)"],
  [
    "listen-peer-urls",
    "urls",
    "URLs to listen on for other members (default http://127.0.0.1:2380)",
  ],
  [
    "initial-advertise-peer-urls",
    "urls",
    "peer URLs that other members connect to (default: the listen URLs; for 0.0.0.0, this " +
      "member's URLs in --initial-cluster or this machine's address)",
  ],
  ["listen-client-urls", "urls", "URLs to listen on for clients (default http://127.0.0.1:2379)"],
  [
    "advertise-client-urls",
    "urls",
    "client URLs to advertise (default: the listen URLs, with 0.0.0.0 replaced by this " +
      "machine's address)",
  ],
  [
    "listen-metrics-urls",
    "urls",
    "additional URLs that serve only /metrics, /health, /livez and /readyz",
  ],
  [
    "initial-cluster",
    "n1=url,n2=url",
    "names and peer URLs of all members of the new cluster, or of the cluster to join " +
      "(default: only this member)",
  ],
  [
    "initial-cluster-state",
    "new|existing",
    "whether to create a new cluster or join an existing one (default new)",
  ],
  [
    "initial-cluster-token",
    "text",
    "text that all members of a cluster share, which keeps out nodes of other clusters",
  ],
  ["discovery", "url", "etcd v2 discovery URL, used instead of --initial-cluster"],
  [
    "discovery-endpoints",
    "urls",
    "endpoints of an etcd v3 discovery service, used instead of --initial-cluster",
  ],
  ["discovery-token", "token", "token that identifies the cluster at --discovery-endpoints"],
  [
    "discovery-srv",
    "domain",
    "fully qualified domain whose SRV records list the members, used instead of " +
      "--initial-cluster",
  ],
  ["discovery-srv-name", "name", "suffix of the SRV service name, as in _etcd-server-<name>._tcp"],
  ["heartbeat-interval", "ms", "milliseconds between the leader's heartbeats (default 60)"],
  [
    "election-timeout",
    "ms",
    "milliseconds without a heartbeat before a member may start an election, from five " +
      "heartbeat intervals to 50000 (default 500)",
  ],
  ["allowed-origins", "origins", "origins that browsers may send requests from, or *"],
  ["allowed-hosts", "hosts", "additional host names that clients may use for this node"],
  [
    "snapshot-after-bytes",
    "bytes",
    "take a snapshot after this many bytes of log, 65536 to 2^34 (default 67108864)",
  ],
  [
    "history-bytes",
    "bytes",
    "maximum size of the history kept for reads and watches, 1048576 to 2^32, capped at a " +
      "quarter of the state limit (default 67108864, or a sixteenth of that limit if less)",
  ],
  [
    "history-revisions",
    "revisions",
    "maximum number of revisions in the history, 1000 to 10^9 (default 100000)",
  ],
  [
    "quiet-time",
    "duration",
    "how long no locks are granted after --force-new-cluster or a restore (default: the " +
      "longest recorded TTL of a lock or item, at least 1m)",
  ],
  [
    "skip-command",
    "ids",
    "skip log commands that crash a majority of the members; follow the instructions in the " +
      "crash message",
  ],
  [
    "max-connections",
    "number",
    "maximum number of client connections per listener, 16 to 1000000 (default 10000)",
  ],
  [
    "socket-threads",
    "number",
    "number of threads that handle client connections, 0 to 16 (default 0)",
  ],
  [
    "zone-dir",
    "directory",
    "schedule jobs by the time zone files in this directory, such as /usr/share/zoneinfo " +
      "(default: the rules built into Node.js)",
  ],
  ["log-level", "level", "trace, debug, info, warn, error or silent (default info)"],
  [
    "audit-log",
    "file",
    "file (- for stdout) that records denied requests, broken locks, and changes to " +
      "permissions, members and settings as JSON lines",
  ],
  ["cert-file", "file", "server certificate (PEM) for https:// client URLs"],
  ["key-file", "file", "private key for --cert-file"],
  ["trusted-ca-file", "file", "require client certificates signed by a CA in this file"],
  [
    "client-crl-file",
    "file",
    "revocation lists (CRLs) for client certificates, one for each trusted CA",
  ],
  ["peer-cert-file", "file", "certificate that this member presents to other members"],
  ["peer-key-file", "file", "private key for --peer-cert-file"],
  ["peer-trusted-ca-file", "file", "require peer certificates signed by a CA in this file"],
  [
    "peer-crl-file",
    "file",
    "revocation lists (CRLs) for peer certificates, one for each trusted CA",
  ],
  ["peer-cert-allowed-cn", "names", "accept only peer certificates with one of these common names"],
  [
    "peer-tls",
    "prefer|require",
    "use prefer to also allow members without TLS during a migration (default require, if " +
      "--peer-cert-file is set)",
  ],
  [
    "cipher-suites",
    "names",
    "TLS 1.2 cipher suites, using their Go names (default: Node's defaults)",
  ],
  ["tls-min-version", "version", "TLS1.2 or TLS1.3 (default TLS1.2)"],
  [
    "config-file",
    "file",
    "YAML file of flag names and values; flags and HOLDFAST_ variables take precedence",
  ],
];

/** The boolean flags. */
const SWITCHES: readonly (readonly [flag: string, says: string])[] = [
  ["client-cert-auth", "require client certificates (implied by --trusted-ca-file)"],
  ["peer-client-cert-auth", "require peer certificates (always on with --peer-cert-file)"],
  ["auto-tls", "generate a server certificate in the data directory if --cert-file is not set"],
  [
    "peer-auto-tls",
    "encrypt peer traffic with a generated certificate, without authenticating members",
  ],
  [
    "blocking-writes",
    "write small log batches on the main thread, which lowers latency on a fast disk but " +
      "delays keep-alives if the disk stalls",
  ],
  [
    "give-way-needs-evidence",
    "slow down a failing queue worker only after other workers have completed three of the " +
      "items that it failed; set it on every node",
  ],
  [
    "preferred-leader",
    "take over from a leader without this flag once this member has been healthy for 30 s",
  ],
  [
    "expect-access-control",
    "assume that access control is enabled until a leader is reachable; for a member that was " +
      "down during holdfast auth enable --force",
  ],
  ["insecure", "allow unauthenticated access on addresses other than loopback"],
  [
    "force-new-cluster",
    "continue as a cluster of one with this member's data after the quorum is permanently " +
      "lost; applies to one start only",
  ],
  [
    "hold-sequences",
    "with --force-new-cluster or a restore: each sequence issues numbers only once it has been " +
      "set (default: true)",
  ],
];

export function environmentName(flag: string): string {
  return `HOLDFAST_${flag.replaceAll("-", "_").toUpperCase()}`;
}

export const isSwitch = (name: string): boolean => SWITCHES.some(([flag]) => flag === name);

/** The flags, in the order in which `config check` prints the settings. */
export const FLAG_NAMES: readonly string[] = [...VALUE_FLAGS, ...SWITCHES].map(([flag]) => flag);

/** Converts a flag name such as `data-dir` to its field in {@link Flags}, `dataDir`. */
export const fieldOf = (flag: string): string =>
  flag.replace(/-(.)/g, (_all, letter: string) => letter.toUpperCase());

/** The environment variables of all flags. */
export const environmentNames = (): readonly string[] => FLAG_NAMES.map(environmentName);

/**
 * Creates the option for a flag, including its environment variable. Commands other than `serve`
 * also use this function.
 */
export function optionOf(name: string): Option {
  const [, switchSays] = SWITCHES.find(([flag]) => flag === name) ?? [];
  if (switchSays !== undefined)
    return new Option(`--${name} [bool]`, switchSays).env(environmentName(name));
  const found = VALUE_FLAGS.find(([flag]) => flag === name);
  if (found === undefined) throw new Error(`there is no flag ${name}`);
  const [flag, value, says] = found;
  return new Option(`--${flag} <${value}>`, says).env(environmentName(flag));
}

/** Parses the command line, which may have been written for etcd. */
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

/**
 * Creates the `serve` command, which passes the parsed flags to `act`. Usage errors exit with 2.
 */
export function serveCommand(act: (flags: Flags) => void): Command {
  const command = new Command("holdfast serve")
    .description("Run one node. Without flags, it runs a durable single-node cluster on loopback.")
    .allowExcessArguments(false)
    .exitOverride(error => process.exit(error.exitCode === 0 ? 0 : 2))
    .showHelpAfterError("(holdfast serve --help lists the flags)");
  for (const { subject, flags } of FLAG_GROUPS)
    for (const flag of flags) command.addOption(optionOf(flag).helpGroup(`${subject}:`));
  // Commander would list --help in a group of its own, below the dangerous flags.
  command.addHelpOption(new Option("-h, --help", "display help for command").helpGroup("Member:"));
  command.addOption(new Option("--supervised").hideHelp());
  return command.action((flags: Flags) => act(flags));
}
