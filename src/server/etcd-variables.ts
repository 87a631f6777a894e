/**
 * Reads `ETCD_*` variables. The systemd units in etcd's packages use these variables for all
 * settings. Only flags that exist in etcd can be set this way, so `ETCD_INSECURE` does not set
 * `--insecure`.
 */
import { isEtcdOnly } from "./etcd-flags.js";
import { type Flags, fieldOf } from "./flags.js";
import { isServiceLink, settingIn, type Variables } from "./variables.js";

/** The flags that have the same name and meaning in etcd. */
export const SHARED_FLAGS: readonly string[] = [
  "name",
  "data-dir",
  "config-file",
  "listen-peer-urls",
  "listen-client-urls",
  "listen-metrics-urls",
  "initial-advertise-peer-urls",
  "advertise-client-urls",
  "initial-cluster",
  "initial-cluster-state",
  "initial-cluster-token",
  "discovery",
  "discovery-endpoints",
  "discovery-token",
  "discovery-srv",
  "discovery-srv-name",
  "heartbeat-interval",
  "election-timeout",
  "force-new-cluster",
  "log-level",
  "cert-file",
  "key-file",
  "trusted-ca-file",
  "client-crl-file",
  "client-cert-auth",
  "auto-tls",
  "peer-cert-file",
  "peer-key-file",
  "peer-trusted-ca-file",
  "peer-crl-file",
  "peer-cert-allowed-cn",
  "peer-client-cert-auth",
  "peer-auto-tls",
  "cipher-suites",
  "tls-min-version",
];

const PREFIX = "ETCD_";

/**
 * Container images and installation scripts set these variables, but they are not etcd settings.
 */
const NOT_SETTINGS: readonly string[] = ["ETCD_VERSION", "ETCD_VER", "ETCD_UNSUPPORTED_ARCH"];

export const etcdVariableOf = (flag: string): string =>
  PREFIX + flag.replaceAll("-", "_").toUpperCase();

export interface EtcdVariables {
  readonly flags: Flags;
  /** The names of the variables that are not settings of etcd. */
  readonly unknown: readonly string[];
}

export function readEtcdVariables(variables: Variables): EtcdVariables {
  const flags: Record<string, string> = {};
  const ofEtcd: Record<string, string> = {};
  const unknown: string[] = [];
  for (const variable of Object.keys(variables)) {
    const value = settingIn(variables, variable);
    if (!variable.startsWith(PREFIX) || NOT_SETTINGS.includes(variable) || value === "") continue;
    const flag = variable.slice(PREFIX.length).replaceAll("_", "-").toLowerCase();
    if (SHARED_FLAGS.includes(flag)) flags[fieldOf(flag)] = value;
    else if (isEtcdOnly(flag)) ofEtcd[flag] = value;
    else if (!isServiceLink(variable)) unknown.push(variable);
  }
  return { flags: Object.keys(ofEtcd).length === 0 ? flags : { ...flags, ofEtcd }, unknown };
}
