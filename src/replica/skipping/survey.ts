/**
 * Collects the reports of the other members, and answers their requests for this member's report.
 */
import { formatNodeId, type NodeId } from "../../base/ids.js";
import type { ReplicatedLog } from "../../log/port/index.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { LEGACY_REPORT, SKIP_REPORT, type SkipReport } from "./reports.js";
import type { Evidence, Witness } from "./verdicts.js";

export interface SurveyPorts {
  readonly log: Pick<ReplicatedLog, "members" | "status">;
  readonly rpc: Pick<PeerRpc, "serve" | "call">;
  readonly own: () => SkipReport;
  readonly answered: () => void;
}

export class Survey {
  readonly #ports: SurveyPorts;
  #reports = new Map<NodeId, SkipReport>();
  /** Members whose reply is outstanding. */
  #asked = new Set<NodeId>();

  constructor(ports: SurveyPorts) {
    this.#ports = ports;
    for (const method of [SKIP_REPORT, LEGACY_REPORT])
      ports.rpc.serve(method, (_, respond) => respond(ports.own()));
  }

  /** Discards all reports, including replies that have not arrived yet. */
  reset(): void {
    this.#reports = new Map();
    this.#asked = new Set();
  }

  /** `mayBeLegacy` means that some members may run 0.3.0. */
  ask(mayBeLegacy: boolean): void {
    const { log, rpc, answered } = this.#ports;
    const reports = this.#reports;
    const asked = this.#asked;
    const self = log.status().nodeId;
    for (const { id } of this.#members()) {
      if (id === self) continue;
      const received = (isLegacy: boolean) => (report: SkipReport | null) => {
        if (!isLegacy) asked.delete(id);
        if (report !== null) reports.set(id, report);
        else if (reports.get(id)?.isLegacy === isLegacy) reports.delete(id);
        if (report !== null && reports === this.#reports) answered();
      };
      if (!asked.has(id)) {
        asked.add(id);
        rpc.call(id, SKIP_REPORT, "report", received(false));
      }
      const isCurrent = (): boolean => reports.get(id)?.isLegacy === false;
      if (!mayBeLegacy || isCurrent()) continue;
      rpc.call(id, LEGACY_REPORT, "report", report => {
        if (!isCurrent()) received(true)(report);
      });
    }
  }

  evidence(): Evidence {
    const own = this.#ports.own();
    const { nodeId, peers } = this.#ports.log.status();
    const members = this.#members().map(
      ({ id, name, role }): Witness => ({
        name: name === "" ? formatNodeId(id) : name,
        // In a joint configuration, every quorum includes a majority of the members with this role.
        isVoter: role === "voter",
        isConnected: peers.some(peer => peer.id === id && peer.connected),
        report: id === nodeId ? own : (this.#reports.get(id) ?? null),
      }),
    );
    return { own, members };
  }

  /**
   * Returns the members, including the leader. If this member is lagging, its configuration may not
   * list the leader yet.
   */
  #members(): readonly { readonly id: NodeId; readonly name: string; readonly role: string }[] {
    const { log } = this.#ports;
    const members = log.members();
    const { leader } = log.status();
    if (leader === null || members.some(({ id }) => id === leader)) return members;
    return [...members, { id: leader, name: "", role: "unknown" }];
  }
}
