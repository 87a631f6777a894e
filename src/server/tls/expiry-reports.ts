/** Describes the current certificates for the diagnosis and the metrics, keyed by their purpose. */
import type { SecureContextOptions } from "node:tls";
import type { CertificateExpiries } from "../../metrics/metrics.js";
import type { NodeHealth } from "../../replica/index.js";
import { type Certificates, endOf } from "./certificates.js";
import { reportedExpiry } from "./expiry.js";

export interface ExpiryReports {
  readonly health: () => Pick<NodeHealth, "certificateEnds" | "certificateLifetimes">;
  readonly metrics: CertificateExpiries;
}

type Source = Pick<Certificates, "current"> | null;

export function expiryReports(client: Source, peer: Source): ExpiryReports {
  const byPurpose = (read: (certificates: SecureContextOptions) => number) => ({
    ...(client && { client: read(client.current) }),
    ...(peer && { peer: read(peer.current) }),
  });
  const lifetimesAt = (nowMs: number) => byPurpose(one => reportedExpiry(one, nowMs).lifetimeMs);
  return {
    health() {
      const nowMs = Date.now();
      const certificateEnds = byPurpose(one => reportedExpiry(one, nowMs).endMs);
      return { certificateEnds, certificateLifetimes: lifetimesAt(nowMs) };
    },
    metrics: () => ({ ends: byPurpose(endOf), lifetimes: lifetimesAt(Date.now()) }),
  };
}
