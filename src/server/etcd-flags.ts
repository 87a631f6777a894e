/**
 * The flags of etcd 3.4 to 3.7 that Holdfast does not have. Most are ignored, and some are
 * translated to an equivalent. A flag is rejected if ignoring it would leave the node less
 * protected than its operator believes, or would give the node a different role. Flags with the
 * same meaning in both programs are in flags.ts.
 */
import { refuse } from "./configuration-error.js";
import type { Flags } from "./flag-values.js";

const TIMING = "this timing is not configurable";
const LIMITS = "the limits are fixed";
const LOG = "the log is always written to standard output as JSON lines";
const ALWAYS = "this is always the case";
const OWN = "this applies only to etcd's implementation";
const HISTORY = "use --history-revisions and --history-bytes to limit the history";
const NO_PROXY = "a node never acts as a proxy";
const LOG_LEVEL = "use --log-level";
const NO_GATEWAY_CLIENT = "a node does not connect to its own client port";
const CHECKS_STAY = "certificate checks cannot be relaxed";

/** The ignored flags, each with the reason why it is ignored. */
const IGNORED: Readonly<Record<string, string>> = {
  "initial-election-tick-advance": TIMING,
  "watch-progress-notify-interval": TIMING,
  "quota-backend-bytes":
    "the state is limited to 2 GiB or to what fits in the heap, set with " +
    "NODE_OPTIONS=--max-old-space-size=MIB",
  "max-request-bytes": LIMITS,
  "max-txn-ops": LIMITS,
  "max-concurrent-streams": LIMITS,
  "auto-compaction-mode": HISTORY,
  "auto-compaction-retention": HISTORY,
  "compaction-batch-limit": HISTORY,
  "snapshot-count": "use --snapshot-after-bytes",
  "max-snapshots": "old files are removed automatically",
  "max-wals": "old files are removed automatically",
  "wal-dir": "the log is in --data-dir",
  logger: LOG,
  "log-outputs": LOG,
  "log-format": LOG,
  "enable-log-rotation": LOG,
  "log-rotation-config-json": LOG,
  "enable-v2": ALWAYS,
  "enable-grpc-gateway": ALWAYS,
  "pre-vote": ALWAYS,
  "strict-reconfig-check": ALWAYS,
  metrics: "/metrics always reports all metrics",
  "enable-pprof": "Node has its own profiler",
  "auth-token": "tokens need no configuration",
  "auth-token-ttl": "tokens need no configuration",
  "bcrypt-cost": "the password hashing cost is fixed",
  "host-whitelist": "use --allowed-hosts",
  cors: "use --allowed-origins",
  "feature-gates": OWN,
  "backend-batch-interval": OWN,
  "backend-batch-limit": OWN,
  "backend-bbolt-freelist-type": OWN,
  "socket-reuse-address": OWN,
  "socket-reuse-port": OWN,
  "v2-deprecation": OWN,
  "next-cluster-version-compatible": OWN,
  "max-learners": LIMITS,
  "snapshot-catchup-entries": LIMITS,
  "compaction-sleep-interval": HISTORY,
  "raft-read-timeout": TIMING,
  "raft-write-timeout": TIMING,
  "discovery-dial-timeout": TIMING,
  "discovery-request-timeout": TIMING,
  "discovery-keepalive-time": TIMING,
  "discovery-keepalive-timeout": TIMING,
  "discovery-fallback": NO_PROXY,
  "proxy-failure-wait": NO_PROXY,
  "proxy-refresh-interval": NO_PROXY,
  "proxy-dial-timeout": NO_PROXY,
  "proxy-write-timeout": NO_PROXY,
  "proxy-read-timeout": NO_PROXY,
  debug: LOG_LEVEL,
  "log-package-levels": LOG_LEVEL,
  "log-output": LOG,
  "disable-log-sampling": LOG,
  "warning-apply-duration": OWN,
  "warning-unary-request-duration": OWN,
  "corrupt-check-time": OWN,
  "compact-hash-check-time": OWN,
  "downgrade-check-time": OWN,
  "bootstrap-defrag-threshold-megabytes": OWN,
  "memory-mlock": OWN,
  "socket-options": OWN,
  "enable-distributed-tracing": OWN,
  "unsafe-no-fsync": "writes are always synced",
  "self-signed-cert-validity": "the validity of generated certificates is fixed",
  "client-cert-file": NO_GATEWAY_CLIENT,
  "client-key-file": NO_GATEWAY_CLIENT,
  "peer-skip-client-san-verification": CHECKS_STAY,
  "discovery-insecure-skip-tls-verify": CHECKS_STAY,
};

/** Families of ignored flags, whose exact names change between etcd releases. */
const IGNORED_FAMILIES = /^(experimental|grpc-keepalive|distributed-tracing)-[a-z0-9-]+$/;

interface Unsupported {
  /** What the operator should do instead of using the flag. */
  readonly advice: string;
  /**
   * Values that are accepted because they describe what the node does anyway. The empty string is
   * always accepted.
   */
  readonly harmless?: RegExp;
}

const ONE_PEER_CERTIFICATE: Unsupported = {
  advice: "a member uses --peer-cert-file in both directions, so issue it for both usages",
};
const DISCOVERY_LOGIN: Unsupported = {
  advice:
    "discovery does not support this authentication method; list the members in " +
    "--initial-cluster",
};

const UNSUPPORTED: Readonly<Record<string, Unsupported>> = {
  "listen-client-http-urls": { advice: "add these URLs to --listen-client-urls" },
  "peer-cert-allowed-hostname": { advice: "use --peer-cert-allowed-cn" },
  "client-cert-allowed-hostname": {
    advice: "use users and roles, where a certificate's common name is the user name",
  },
  "ca-file": { advice: "use --trusted-ca-file" },
  "peer-ca-file": { advice: "use --peer-trusted-ca-file" },
  "peer-client-cert-file": ONE_PEER_CERTIFICATE,
  "peer-client-key-file": ONE_PEER_CERTIFICATE,
  "tls-max-version": { advice: "TLS 1.3 is always enabled", harmless: /^TLS1\.3$/i },
  proxy: { advice: `${NO_PROXY}; give clients the members' URLs`, harmless: /^(off|false)$/i },
  "discovery-proxy": {
    advice: "discovery connects directly; list the members in --initial-cluster",
  },
  "discovery-insecure-transport": {
    advice: "remove it, and use https:// URLs in --discovery-endpoints",
    harmless: /^(true|t|1)$/i,
  },
  "discovery-cacert": { advice: "add the CA to NODE_EXTRA_CA_CERTS" },
  "discovery-cert": DISCOVERY_LOGIN,
  "discovery-key": DISCOVERY_LOGIN,
  "discovery-user": DISCOVERY_LOGIN,
  "discovery-password": DISCOVERY_LOGIN,
  "discovery-config": { advice: "set discovery-endpoints and discovery-token outside of a block" },
  version: { advice: "run holdfast --version" },
};

const unsupported = (name: string): Unsupported | undefined =>
  Object.hasOwn(UNSUPPORTED, name) ? UNSUPPORTED[name] : undefined;

/** Throws ConfigurationError for a setting that can be neither applied nor safely ignored. */
export function rejectUnsupported({ ofEtcd = {} }: Flags): void {
  for (const [name, value] of Object.entries(ofEtcd)) {
    const rule = unsupported(name);
    if (rule !== undefined && value !== "" && rule.harmless?.test(value) !== true)
      refuse(name, `this etcd setting is not supported; ${rule.advice}`);
  }
}

function whyIgnored(name: string): string | null {
  if (Object.hasOwn(IGNORED, name)) return IGNORED[name] ?? null;
  return IGNORED_FAMILIES.test(name) ? OWN : null;
}

/** Whether a flag, named without dashes, exists in etcd but not in Holdfast. */
export const isEtcdOnly = (name: string): boolean =>
  whyIgnored(name) !== null || unsupported(name) !== undefined;

/** Extracts the name of a flag. Go programs also accept flags with a single dash. */
const nameOf = (word: string): string => /^--?([a-z][a-z0-9-]+)(=|$)/.exec(word)?.[1] ?? "";

/** Returns the etcd-only flags among the arguments. */
export const etcdOnlyIn = (words: readonly string[]): readonly string[] => [
  ...new Set(words.map(nameOf).filter(isEtcdOnly)),
];

/** Rewrites known single-dash flags to use two dashes. */
export const withTwoDashes = (words: readonly string[], known: readonly string[]): string[] =>
  words.map(word => {
    const name = nameOf(word);
    const isFlag = !word.startsWith("--") && (known.includes(name) || isEtcdOnly(name));
    return isFlag ? `-${word}` : word;
  });

const MIN_REVISIONS = 1_000;

/** Translates etcd flags to their Holdfast equivalents. Explicit Holdfast flags take precedence. */
export function equivalentsOf({ ofEtcd = {} }: Flags): Flags {
  const { "auto-compaction-mode": mode, "auto-compaction-retention": retention = "" } = ofEtcd;
  const { cors = "", "host-whitelist": hosts = "" } = ofEtcd;
  const keepsRevisions = mode === "revision" && /^[1-9]\d{0,8}$/.test(retention);
  const revisions = Math.max(Number(retention), MIN_REVISIONS);
  return {
    ...(keepsRevisions ? { historyRevisions: String(revisions) } : {}),
    ...(cors === "" ? {} : { allowedOrigins: cors }),
    ...(hosts === "" ? {} : { allowedHosts: hosts }),
  };
}

/** Maps each Holdfast equivalent to the etcd flags that it replaces. The last holds the value. */
const TAKEN_BY: Readonly<Record<string, readonly string[]>> = {
  historyRevisions: ["auto-compaction-mode", "auto-compaction-retention"],
  allowedOrigins: ["cors"],
  allowedHosts: ["host-whitelist"],
};

/** Returns the etcd flag that provides the translated value of `field`, if there is one. */
export const translatedFrom = (flags: Flags, field: string): string | undefined =>
  Object.hasOwn(equivalentsOf(flags), field) ? TAKEN_BY[field]?.at(-1) : undefined;

/** Returns a log message that lists the ignored flags, or null if there are none. */
export function describeIgnored(flags: Flags): string | null {
  const taken = Object.keys(equivalentsOf(flags)).flatMap(field => TAKEN_BY[field] ?? []);
  const ignored = Object.keys(flags.ofEtcd ?? {}).filter(name => !taken.includes(name));
  if (ignored.length === 0) return null;
  const byReason = new Map<string, string[]>();
  for (const name of ignored) {
    const why = whyIgnored(name) ?? ALWAYS;
    byReason.set(why, [...(byReason.get(why) ?? []), `--${name}`]);
  }
  const parts = [...byReason].map(([why, all]) => `${all.join(", ")} (${why})`);
  return `ignoring etcd flags: ${parts.join("; ")}`;
}
