/** The Node entry point of holdfast-client, which uses the `ws` package. */
import { ALLOW_NO_CLUSTER_ID, ALLOW_STANDBY } from "holdfast-protocol";
import { connectArguments, type Endpoints } from "../core/connection/connect-arguments.js";
import { type Client, connectOver, type ConnectOptions as PlainOptions } from "../core/index.js";
import { closeAtSignals } from "./close-at-signals.js";
import { withCredentials } from "./credentials.js";
import { defaultPlatform, platformWith, withoutAdvanceLookups, withQuery } from "./platform.js";
import { checkTls, tlsFromVariables } from "./tls.js";
import type { TlsOptions } from "./tls-options.js";

export * from "../core/index.js";
export { nodePlatform } from "./platform.js";
export type { TlsOptions };

export interface ConnectOptions extends PlainOptions {
  /**
   * TLS settings for `https://` endpoints. With these settings, endpoints without a scheme use TLS
   * too. Default: the files named by `HOLDFAST_CACERT`, `HOLDFAST_CERT` and `HOLDFAST_KEY`, if
   * these variables are set.
   */
  readonly tls?: TlsOptions;
  /**
   * On SIGINT, SIGTERM or SIGHUP, closes the client and then terminates the process. The client's
   * locks are released immediately instead of when their lease expires. Has no effect if the
   * program handles the signal itself. Default: false.
   */
  readonly closeOnSignal?: boolean;
  /**
   * Lets the `holdfast` command inspect a standby. This option is not part of the public API.
   *
   * @internal
   */
  readonly allowStandby?: boolean;
  /**
   * Lets the `holdfast` command inspect a node that does not know its cluster's ID yet, as
   * `allowStandby` does too. This option is not part of the public API.
   *
   * @internal
   */
  readonly allowNoClusterId?: boolean;
  /**
   * False in the `holdfast` command, whose thread pool is never busy. This option is not part of
   * the public API.
   *
   * @internal
   */
  readonly advanceLookups?: boolean;
}

/**
 * Creates a client for the cluster at `endpoints`, each given as `http://host:port` or `host:port`.
 * A path, as in `http://host:port/ns/staging`, selects a namespace and must be the same for all.
 * The default is `HOLDFAST_ENDPOINTS`, or else a node on this machine. If no user or token is
 * given, credentials are read from `HOLDFAST_AUTH_TOKEN`, `HOLDFAST_AUTH_TOKEN_FILE`, or
 * `HOLDFAST_USER` and `HOLDFAST_PASSWORD`.
 *
 * The client connects on the first call. The connection then keeps the process alive until
 * `close()` is called. Throws `INVALID_PARAMETER` for invalid endpoints or options.
 */
export function connect(options: ConnectOptions): Client;
export function connect(endpoints?: Endpoints, options?: ConnectOptions): Client;
export function connect(first?: Endpoints | ConnectOptions, second?: ConnectOptions): Client {
  const { endpoints, options = {} } = connectArguments(first, second);
  const fromVariables = process.env.HOLDFAST_ENDPOINTS;
  // If `options` is not an object, `connectOver` rejects it below with a clear message.
  const {
    tls = tlsFromVariables(process.env),
    closeOnSignal = false,
    allowStandby = false,
    allowNoClusterId = false,
    advanceLookups = true,
    discover = process.env.HOLDFAST_DISCOVER ?? false,
    // The variable refers to the endpoints in the environment, which the caller may have replaced.
    preferredEndpoints = (endpoints === undefined && process.env.HOLDFAST_PREFERRED_ENDPOINTS) ||
      [],
    ...others
  } = Object(options) as ConnectOptions;
  if (tls !== undefined) checkTls(tls);
  const base = tls === undefined ? defaultPlatform() : platformWith(tls);
  const platform = advanceLookups ? base : withoutAdvanceLookups(base);
  const isObject = typeof options === "object" && options !== null;
  const known = isObject
    ? withCredentials({ ...others, discover, preferredEndpoints }, process.env)
    : options;
  const query = allowStandby ? ALLOW_STANDBY : ALLOW_NO_CLUSTER_ID;
  const client = connectOver(
    allowStandby || allowNoClusterId ? withQuery(platform, query) : platform,
    endpoints ?? (fromVariables ? fromVariables : undefined),
    known,
  );
  if (closeOnSignal) closeAtSignals(client);
  return client;
}
