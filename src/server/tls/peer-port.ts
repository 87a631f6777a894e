/** Creates the network between members, with TLS if it is configured. */
import { join } from "node:path";
import type { Network } from "../../base/network.js";
import type { Configuration } from "../configuration.js";
import type { NodeLogger } from "../logger.js";
import { createNetwork, nodeNetwork } from "../network/index.js";
import { HostNames } from "../network/names.js";
import { type Certificates, openCertificates } from "./certificates.js";
import { openOwnCertificates } from "./own-certificates.js";

/**
 * A rejected member keeps reconnecting, so identical messages are logged at most once in this
 * interval.
 */
const SAY_AGAIN_MS = 60_000;
const MAX_REMEMBERED = 100;

/** Returns a function that logs rejected peers, suppressing recent duplicates. */
function sayer(logger: NodeLogger) {
  const saidAtMs = new Map<string, number>();
  return (remote: string, why: string): void => {
    const text = `rejected a peer connection from ${remote}: ${why}`;
    const now = performance.now();
    if (now - (saidAtMs.get(text) ?? Number.NEGATIVE_INFINITY) < SAY_AGAIN_MS) return;
    if (saidAtMs.size >= MAX_REMEMBERED) saidAtMs.clear();
    saidAtMs.set(text, now);
    logger.warn({ remote }, text);
  };
}

export interface PeerPort {
  readonly network: Network;
  /** Null if members do not use TLS. */
  readonly certificates: Certificates | null;
}

/** Throws ConfigurationError if the certificates are unusable. */
export function peerNetwork(configuration: Configuration, logger: NodeLogger): PeerPort {
  const { peerTls, dataDirectory } = configuration;
  if (peerTls === null) return { network: nodeNetwork, certificates: null };
  const { pair } = peerTls;
  const files =
    pair === null
      ? openOwnCertificates(join(dataDirectory, "peer-tls"), ["holdfast"], peerTls, logger)
          .certificates
      : openCertificates({ ...peerTls, pair }, logger);
  const tls = {
    get certificates() {
      return files.current;
    },
    allowsPlain: peerTls.allowsPlain,
    allowedNames: peerTls.allowedNames,
    acceptsAnyone: peerTls.pair === null,
    refused: sayer(logger),
  };
  return { network: createNetwork(new HostNames(), tls), certificates: files };
}
