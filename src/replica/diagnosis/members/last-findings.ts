/**
 * Keeps the findings about a member open while the member sends no report. A member that has exited
 * because of a full disk would otherwise seem to have space again.
 */
import { formatNodeId, type NodeId } from "../../../base/ids.js";
import type { Finding, Moment } from "../findings/finding.js";
import type { ClusterView } from "./member-findings.js";

/** These findings do not come from the member's report, so they are always current. */
const OBSERVED = /^(?:member-away|standby-away|standby-behind)$/;

export class LastFindings {
  #byMember = new Map<NodeId, readonly Finding[]>();

  /** Remembers the findings about the members that have reported, and forgets removed members. */
  record({ bytes }: Moment, { members }: ClusterView, findings: readonly Finding[]): void {
    const ofMembers = findings.filter(
      ({ kind, code }) => kind === "member" && !OBSERVED.test(code),
    );
    this.#byMember = new Map(
      members.map(({ id, name, report }) => {
        if (report === null) return [id, this.#byMember.get(id) ?? []];
        const shown = bytes.utf8Encode(name || formatNodeId(id));
        return [id, ofMembers.filter(finding => finding.name === shown)];
      }),
    );
  }

  /** Returns the last findings about the members without a report, unless `current` has them. */
  missingFrom(current: readonly Finding[], { members }: ClusterView): Finding[] {
    return members
      .flatMap(({ id, report }) => (report === null ? (this.#byMember.get(id) ?? []) : []))
      .filter(last => !current.some(({ code, name }) => code === last.code && name === last.name))
      .map(last => ({ ...last, cause: `${last.cause} The member has not reported since.` }));
  }
}
