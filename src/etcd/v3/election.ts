/**
 * `v3electionpb.Election`. The leader is the client with the oldest key below the election's name.
 */
import type { Method, RpcCall } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { leave } from "./leave.js";
import type { Message, Reply } from "./messages.js";
import { leaderOf, Observer } from "./observer.js";
import { enter, withoutCode, write } from "./queue.js";
import { streaming, unary, waiting } from "./service.js";
import { byteString, hexOf, int64, keyValueOf, revisionOf } from "./values.js";

function placeOf(leader: Message<"LeaderKey"> | null) {
  if (leader === null) throw new RpcError(STATUS.unknown, '"leader" field must be provided');
  return {
    key: byteString(leader.key),
    revision: revisionOf(leader.rev),
    lease: hexOf(leader.lease),
  };
}

async function campaign(
  backend: Backend,
  { name, lease, value }: Message<"CampaignRequest">,
  call: RpcCall,
): Promise<Reply<"CampaignResponse">> {
  try {
    const grant = await enter(backend, call, name, lease, byteString(value));
    const { key, revision, now } = grant;
    const leader = { name, key, rev: revision, lease: int64(grant.lease) };
    return { header: backend.header(now), leader };
  } catch (error) {
    throw withoutCode(error);
  }
}

export const electionService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "Campaign",
      waiting("CampaignRequest", "CampaignResponse", (request, call) =>
        campaign(backend, request, call),
      ),
    ],
    [
      "Proclaim",
      unary("ProclaimRequest", "JustHeader", async ({ leader, value }, call) => {
        const revision = await write(backend, call, placeOf(leader), byteString(value));
        return { header: backend.header(revision) };
      }),
    ],
    [
      "Leader",
      unary("LeaderRequest", "LeaderResponse", async ({ name }, call) => {
        const { leader, revision } = await leaderOf(backend, call, byteString(name));
        if (leader === undefined) throw new RpcError(STATUS.unknown, "election: no leader");
        return { header: backend.header(revision), kv: keyValueOf(leader) };
      }),
    ],
    [
      "Observe",
      streaming("LeaderRequest", "LeaderResponse", stream => {
        let isBegun = false;
        return {
          message({ name }) {
            if (isBegun) return;
            isBegun = true;
            new Observer(backend, stream, byteString(name)).start();
          },
          // The stream stays open until the client cancels it.
          end() {},
        };
      }),
    ],
    [
      "Resign",
      unary("ResignRequest", "JustHeader", async ({ leader }, call) => {
        const { key, revision: created } = placeOf(leader);
        const { revision } = await leave(backend, call, key, created);
        return { header: backend.header(revision) };
      }),
    ],
  ]);
