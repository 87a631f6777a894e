/** The flags of a node as unvalidated text. configuration.ts validates them. */

/** The flags that were given. A field is absent if neither its flag nor its variable was set. */
export interface Flags {
  readonly name?: string;
  readonly dataDir?: string;
  readonly listenPeerUrls?: string;
  readonly initialAdvertisePeerUrls?: string;
  readonly listenClientUrls?: string;
  readonly advertiseClientUrls?: string;
  readonly listenMetricsUrls?: string;
  readonly initialCluster?: string;
  readonly initialClusterState?: string;
  readonly initialClusterToken?: string;
  readonly discovery?: string;
  readonly discoveryToken?: string;
  readonly discoveryEndpoints?: string;
  readonly discoverySrv?: string;
  readonly discoverySrvName?: string;
  readonly heartbeatInterval?: string;
  readonly electionTimeout?: string;
  readonly allowedOrigins?: string;
  readonly allowedHosts?: string;
  readonly snapshotAfterBytes?: string;
  readonly historyBytes?: string;
  readonly historyRevisions?: string;
  readonly maxConnections?: string;
  readonly socketThreads?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly trustedCaFile?: string;
  readonly clientCrlFile?: string;
  readonly peerCertFile?: string;
  readonly peerKeyFile?: string;
  readonly peerTrustedCaFile?: string;
  readonly peerCrlFile?: string;
  readonly peerCertAllowedCn?: string;
  readonly peerTls?: string;
  readonly cipherSuites?: string;
  readonly tlsMinVersion?: string;
  readonly quietTime?: string;
  readonly skipCommand?: string;
  readonly auditLog?: string;
  readonly zoneDir?: string;
  readonly logLevel?: string;
  readonly configFile?: string;
  // These boolean flags are `true` if given without a value. Otherwise they contain text such as
  // "false".
  readonly clientCertAuth?: boolean | string;
  readonly peerClientCertAuth?: boolean | string;
  readonly autoTls?: boolean | string;
  readonly peerAutoTls?: boolean | string;
  readonly expectAccessControl?: boolean | string;
  readonly blockingWrites?: boolean | string;
  readonly giveWayNeedsEvidence?: boolean | string;
  readonly preferredLeader?: boolean | string;
  readonly insecure?: boolean | string;
  readonly forceNewCluster?: boolean | string;
  readonly holdSequences?: boolean | string;
  /** The flags that only etcd has, by name. See etcd-flags.ts. */
  readonly ofEtcd?: Readonly<Record<string, string>>;
  /**
   * Set by `holdfast dev`. The node then lets its parent process handle SIGINT, and stops when the
   * parent exits.
   */
  readonly supervised?: boolean;
}
