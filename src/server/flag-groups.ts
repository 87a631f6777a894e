/**
 * The subjects under which the help and the reference list the flags of `holdfast serve`. The flags
 * that every cluster needs come first, and the rare and the dangerous flags come last.
 */
export interface FlagGroup {
  readonly subject: string;
  readonly flags: readonly string[];
}

export const FLAG_GROUPS: readonly FlagGroup[] = [
  { subject: "Member", flags: ["name", "data-dir", "config-file"] },
  {
    subject: "Addresses",
    flags: [
      "listen-client-urls",
      "advertise-client-urls",
      "listen-peer-urls",
      "initial-advertise-peer-urls",
      "allowed-hosts",
      "allowed-origins",
    ],
  },
  {
    subject: "Cluster",
    flags: [
      "initial-cluster",
      "initial-cluster-state",
      "initial-cluster-token",
      "preferred-leader",
      "zone-dir",
    ],
  },
  {
    subject: "TLS for clients",
    flags: [
      "cert-file",
      "key-file",
      "trusted-ca-file",
      "client-cert-auth",
      "client-crl-file",
      "auto-tls",
    ],
  },
  {
    subject: "TLS between members",
    flags: [
      "peer-cert-file",
      "peer-key-file",
      "peer-trusted-ca-file",
      "peer-client-cert-auth",
      "peer-crl-file",
      "peer-cert-allowed-cn",
      "peer-tls",
      "peer-auto-tls",
    ],
  },
  { subject: "Logs and metrics", flags: ["log-level", "audit-log", "listen-metrics-urls"] },
  {
    subject: "Member discovery",
    flags: [
      "discovery-srv",
      "discovery-srv-name",
      "discovery-endpoints",
      "discovery-token",
      "discovery",
    ],
  },
  {
    subject: "Tuning",
    flags: [
      "heartbeat-interval",
      "election-timeout",
      "max-connections",
      "history-bytes",
      "history-revisions",
      "snapshot-after-bytes",
      "socket-threads",
      "blocking-writes",
      "give-way-needs-evidence",
    ],
  },
  {
    subject: "Rarely needed",
    flags: ["tls-min-version", "cipher-suites", "expect-access-control"],
  },
  { subject: "After a restore", flags: ["quiet-time", "hold-sequences"] },
  { subject: "Dangerous", flags: ["insecure", "force-new-cluster", "skip-command"] },
];
