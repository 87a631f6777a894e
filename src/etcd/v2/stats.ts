/** Serves `/v2/stats/self` and `/v2/stats/leader`, which older tools use to find the leader. */
import type { FastifyInstance, FastifyReply } from "fastify";
import type { ApiContext } from "../../api/context.js";
import { formatNodeId } from "../../base/ids.js";
import { textOf } from "../v3/values.js";

const send = (reply: FastifyReply, status: number, body: object): void =>
  void reply
    .code(status)
    .header("content-type", "application/json")
    .send(`${JSON.stringify(body)}\n`);

export function addStats(app: FastifyInstance, { coordinator, clock }: ApiContext): void {
  const startedMs = clock.wallMs();
  const rejectsEarly = (reply: FastifyReply): boolean => {
    const refusal = coordinator.startingRefusal();
    if (refusal !== null) send(reply, 503, { message: refusal.message });
    return refusal !== null;
  };
  app.get("/v2/stats/self", (_request, reply) => {
    if (rejectsEarly(reply)) return;
    const { name, nodeId, leader } = coordinator.status();
    const startTime = new Date(startedMs).toISOString();
    const uptime = `${Math.max(0, clock.wallMs() - startedMs) / 1_000}s`;
    send(reply, 200, {
      name: textOf(name),
      id: formatNodeId(nodeId),
      state: leader === nodeId ? "StateLeader" : "StateFollower",
      startTime,
      leaderInfo: { leader: leader === null ? "" : formatNodeId(leader), uptime, startTime },
      recvAppendRequestCnt: 0,
      sendAppendRequestCnt: 0,
    });
  });
  app.get("/v2/stats/leader", (_request, reply) => {
    if (rejectsEarly(reply)) return;
    const { nodeId, leader, peers } = coordinator.status();
    if (leader !== nodeId) return send(reply, 403, { message: "not current leader" });
    const followers = Object.fromEntries(
      peers.map(({ id }) => [formatNodeId(id), { latency: {}, counts: { fail: 0, success: 0 } }]),
    );
    send(reply, 200, { leader: formatNodeId(leader), followers });
  });
}
