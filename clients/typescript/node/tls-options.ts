/** These types are in a separate file so that their declarations do not depend on Node's types. */
export type Pem = string | Uint8Array;

export interface TlsOptions {
  /** The CA certificates to trust, in PEM format. They replace Node's built-in list. */
  readonly ca?: Pem | readonly Pem[];
  /** The client certificate in PEM format. `key` is its private key. */
  readonly cert?: Pem;
  readonly key?: Pem;
  /**
   * Paths to read instead of `ca`, `cert` and `key`. The files are read for each connection, so
   * they can be renewed.
   */
  readonly caFile?: string;
  readonly certFile?: string;
  /** Default: `certFile`, which may contain both the certificate and the key. */
  readonly keyFile?: string;
  /** The host name expected in the nodes' certificates. Default: the host name in the URL. */
  readonly serverName?: string;
}
