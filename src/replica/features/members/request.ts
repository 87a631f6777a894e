/** An operator's requests about members, and the results. All strings are byte strings. */
import { formatNodeId } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type { LogMember } from "../../../log/port/index.js";
import type { Failure } from "../../coordinator/index.js";

/** A request identifies a member by id or name, which the leader resolves. */
export type MemberRequest =
  | Addition
  | { readonly kind: "promote"; readonly member: string; readonly replacing: string | null }
  | { readonly kind: "remove"; readonly member: string }
  | { readonly kind: "standby"; readonly member: string }
  | { readonly kind: "transfer"; readonly to: string | null }
  | { readonly kind: "update"; readonly member: string; readonly peerUrls: readonly string[] };

/** A request to add a member. */
export interface Addition {
  readonly kind: "add";
  /** If empty, the member is identified by its URLs and takes the name that it is started with. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The member is promoted automatically once it has caught up. */
  readonly becomesVoter?: true;
  /** The member stays a learner. */
  readonly standby?: true;
}

/** A member in the form that the protocol uses. */
export interface MemberView {
  readonly id: string;
  readonly name: string;
  readonly role: LogMember["role"];
  readonly standby?: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/**
 * `member` is the changed member or the new leader. `members` lists all members after the change.
 */
export type MemberReply =
  | { readonly ok: true; readonly member: string; readonly members: readonly MemberView[] }
  | { readonly ok: false; readonly failure: Failure };

/** Names a member in messages. A member without a name is identified by its URL. */
export const shownName = ({ name, peerUrls }: LogMember, bytes: Bytes): string =>
  bytes.utf8Encode(name || (peerUrls[0] ?? ""));

/** The log stores names as text, so this function converts the names to byte strings. */
export function viewOf(member: LogMember, bytes: Bytes): MemberView {
  const { id, name, role, standby, peerUrls, clientUrls } = member;
  return {
    id: formatNodeId(id),
    name: bytes.utf8Encode(name),
    role,
    ...(standby === true ? { standby } : {}),
    peerUrls: peerUrls.slice(),
    clientUrls: clientUrls.slice(),
  };
}
