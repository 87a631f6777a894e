/** What docs/PERFORMANCE.md says of the cost of TLS and access control. */
import type { Measured } from "../result-file.js";

export const SECURITY = "security.json";

export interface Security extends Measured {
  readonly lines: readonly {
    readonly workload: string;
    readonly connections: number;
    /** Of the plain cluster. */
    readonly perSecond: number;
    /** Medians of the ratios of one round. */
    readonly tls: number;
    readonly rights: number;
  }[];
}

export function securitySection({ lines }: Security): readonly string[] {
  return [
    "## Cost of TLS and access control",
    "",
    "The table shows each rate as a fraction of the rate of an unprotected cluster in the same run. " +
      "The load generator's own encryption competes with the nodes for the CPU.",
    "",
    "| Workload | Connections | With client and peer TLS | With access control |",
    "|---|---|---|---|",
    ...lines.map(
      ({ workload, connections, tls, rights }) =>
        `| \`${workload}\` | ${connections} | ${tls} | ${rights} |`,
    ),
    "",
  ];
}
