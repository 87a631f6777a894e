/**
 * Collects the reports of the other members, and answers their requests for this member's report.
 */
import { formatNodeId, type NodeId } from "../../../base/ids.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { SKIP_REPORT, type SkipReport } from "./reports.js";
import type { Evidence, Witness } from "./verdicts.js";

export interface SurveyPorts {
  readonly log: Pick<ReplicatedLog, "members" | "status">;
  readonly rpc: Pick<PeerRpc, "serve" | "call">;
  readonly own: () => SkipReport;
  readonly answered: () => void;
}

export interface Member {
  readonly id: NodeId;
  readonly name: string;
  readonly role: string;
}

export const nameOf = ({ id, name }: Omit<Member, "role">): string => name || formatNodeId(id);

export class Survey {
  readonly #ports: SurveyPorts;
  #reports = new Map<NodeId, SkipReport>();
  /** Members whose reply is outstanding. */
  #asked = new Set<NodeId>();

  constructor(ports: SurveyPorts) {
    this.#ports = ports;
    ports.rpc.serve(SKIP_REPORT, (_, respond) => respond(ports.own()));
  }

  /** Discards all reports, including replies that have not arrived yet. */
  reset(): void {
    this.#reports = new Map();
    this.#asked = new Set();
  }

  ask(): void {
    const { rpc, answered } = this.#ports;
    const reports = this.#reports;
    const asked = this.#asked;
    for (const { id } of this.others()) {
      if (asked.has(id)) continue;
      asked.add(id);
      rpc.call(id, SKIP_REPORT, "report", report => {
        asked.delete(id);
        if (report === null) reports.delete(id);
        else reports.set(id, report);
        if (report !== null && reports === this.#reports) answered();
      });
    }
  }

  evidence(): Evidence {
    const own = this.#ports.own();
    const { nodeId, peers } = this.#ports.log.status();
    const members = this.#members().map(
      ({ id, name, role }): Witness => ({
        name: nameOf({ id, name }),
        // In a joint configuration, every quorum includes a majority of the members with this role.
        isVoter: role === "voter",
        isConnected: peers.some(peer => peer.id === id && peer.connected),
        report: id === nodeId ? own : (this.#reports.get(id) ?? null),
      }),
    );
    return { own, members };
  }

  others(): readonly Member[] {
    const { nodeId } = this.#ports.log.status();
    return this.#members().filter(({ id }) => id !== nodeId);
  }

  /**
   * Returns the members, including the leader. If this member is lagging, its configuration may not
   * list the leader yet.
   */
  #members(): readonly Member[] {
    const { log } = this.#ports;
    const members = log.members();
    const { leader } = log.status();
    if (leader === null || members.some(({ id }) => id === leader)) return members;
    return [...members, { id: leader, name: "", role: "unknown" }];
  }
}
