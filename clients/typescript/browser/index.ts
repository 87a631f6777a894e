/** The browser entry point of holdfast-client, which uses the native WebSocket. */

import type { Endpoints } from "../core/connection/connect-arguments.js";
import { type Client, type ConnectOptions, connectOver } from "../core/index.js";
import { browserPlatform } from "./platform.js";

export * from "../core/index.js";
export { browserPlatform } from "./platform.js";

/**
 * Creates a client for the cluster at `endpoints`. The page's origin must be listed in the nodes'
 * `--allowed-origins`. The client connects on the first call. Throws `INVALID_PARAMETER` for
 * invalid endpoints or options.
 */
export function connect(options: ConnectOptions): Client;
export function connect(endpoints?: Endpoints, options?: ConnectOptions): Client;
export function connect(first?: Endpoints | ConnectOptions, second?: ConnectOptions): Client {
  return connectOver(browserPlatform, first, second);
}
