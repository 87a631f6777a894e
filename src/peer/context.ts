/** The context that all parts of one PeerLinks instance share: ports, host, limits and state. */
import type { Flusher } from "./channel.js";
import type { PeerHost, PeerLimits, PeerPorts, PeerTiming } from "./contract.js";

export interface PeerContext {
  readonly ports: PeerPorts;
  readonly host: PeerHost;
  readonly limits: PeerLimits;
  readonly timing: PeerTiming;
  readonly flusher: Flusher;
}
