/** `etcdserverpb.Cluster`. Headers of these responses have no revision, as in etcd. */
import { LIMITS, type ResultOf } from "holdfast-protocol";
import type { Method, RpcCall } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import { ERRORS } from "./errors.js";
import type { Message, Reply } from "./messages.js";
import { unary } from "./service.js";
import { hexOf, int64, textOf } from "./values.js";

type Member = ResultOf<"cluster.members">["members"][number];

/**
 * Returns the name that etcd would report. In etcd, a member that was added to a running cluster
 * has no name until its process has started for the first time. A member of the initial cluster
 * always has a name.
 */
export const nameOfMember = ({ name, role, clientUrls }: Member): string =>
  role === "learner" && clientUrls.length === 0 ? "" : textOf(name);

/** Hides a standby's URLs, because clients that sync their endpoints would start to use them. */
export const clientUrlsOf = ({ standby, clientUrls }: Member): readonly string[] =>
  standby === true ? [] : clientUrls;

const memberOf = (member: Member): Reply<"Member"> => ({
  ID: int64(member.id, true),
  name: nameOfMember(member),
  peerURLs: member.peerUrls,
  clientURLs: clientUrlsOf(member),
  ...(member.role === "learner" ? { isLearner: true } : {}),
});

/** Resolves once this node has applied all entries that were committed before the call. */
const caughtUp = ({ context }: Backend): Promise<void> =>
  new Promise((resolve, reject) => {
    context.coordinator.probe(confirmed => (confirmed ? resolve() : reject(ERRORS.noLeader())));
  });

/**
 * Normalizes URLs to `http:`. The scheme has no meaning here, because the members' flags decide
 * whether TLS is used.
 */
export const withoutScheme = (urls: readonly string[]): readonly string[] =>
  urls.map(url => url.replace(/^https:/, "http:"));

const PEER_URL = /^http:\/\/(?:\[[0-9a-f:.]+\]|[a-z0-9._-]+):\d{1,5}$/;

/** A URL that matches the pattern can still be invalid, for example with port 99999. */
const arePeerUrls = (urls: readonly string[]): boolean =>
  urls.length > 0 &&
  urls.length <= LIMITS.peerUrls &&
  urls.every(url => url.length <= LIMITS.peerUrlBytes && PEER_URL.test(url) && URL.canParse(url));

async function add(
  backend: Backend,
  { peerURLs, isLearner }: Message<"MemberAddRequest">,
  call: RpcCall,
): Promise<Reply<"MemberAddResponse">> {
  const peerUrls = withoutScheme(peerURLs);
  if (!arePeerUrls(peerUrls)) throw ERRORS.badUrls();
  // Every member is added as a learner, so a member whose process never starts does not affect the
  // quorum.
  const added = await backend.ask(call, "cluster.add", { peerUrls, promote: !isLearner });
  const members = added.members.map(memberOf);
  const member = added.members.findIndex(({ id }) => id === added.member);
  return { header: backend.headerOfCluster(), member: members[member], members };
}

export const clusterService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "MemberList",
      unary("MemberListRequest", "MembersResponse", async ({ linearizable }, call) => {
        if (linearizable) await caughtUp(backend);
        const { members } = await backend.ask(call, "cluster.members", {});
        return { header: backend.headerOfCluster(), members: members.map(memberOf) };
      }),
    ],
    [
      "MemberAdd",
      unary("MemberAddRequest", "MemberAddResponse", (request, call) =>
        add(backend, request, call),
      ),
    ],
    [
      "MemberRemove",
      unary("MemberRequest", "MembersResponse", async ({ ID }, call) => {
        const { members } = await backend.ask(call, "cluster.remove", { member: hexOf(ID) });
        return { header: backend.headerOfCluster(), members: members.map(memberOf) };
      }),
    ],
    [
      "MemberPromote",
      unary("MemberRequest", "MembersResponse", async ({ ID }, call) => {
        const { members } = await backend.ask(call, "cluster.promote", { member: hexOf(ID) });
        return { header: backend.headerOfCluster(), members: members.map(memberOf) };
      }),
    ],
    [
      "MemberUpdate",
      unary("MemberUpdateRequest", "MembersResponse", async ({ ID, peerURLs }, call) => {
        const peerUrls = withoutScheme(peerURLs);
        if (!arePeerUrls(peerUrls)) throw ERRORS.badUrls();
        const wanted = { member: hexOf(ID), peerUrls };
        const { members } = await backend.ask(call, "cluster.update", wanted);
        return { header: backend.headerOfCluster(), members: members.map(memberOf) };
      }),
    ],
  ]);
