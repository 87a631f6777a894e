/** Commands that a follower forwards to a leader that does not accept them yet. */
import { expect, it } from "vitest";
import { Writer } from "../../../src/base/codec.js";
import { TAKEN, writeTaken } from "../../../src/replica/kernel/proposals/streams.js";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { Cluster } from "../cluster.js";

const PUT = { key: "a", value: "b" };

/** The leader rejects forwarded commands until the result is called. */
function rejectCommands(s: Cluster): () => void {
  const { host } = s.log(1);
  const onRequest = host.onRequest.bind(host);
  host.onRequest = (from, request, answer) => {
    if (request[1] !== RPC.propose && request[1] !== RPC.openStream)
      onRequest(from, request, answer);
    else answer(writeTaken(new Writer(nodeBytes, 16), TAKEN.notLeader, 0));
  };
  return () => {
    host.onRequest = onRequest;
  };
}

it("a follower retries rejected commands in the same term, once each and in order", () => {
  const s = new Cluster(3);
  const accept = rejectCommands(s);
  const first = s.client(2).call("kv.put", PUT);
  s.loop.advance(500);
  const second = s.client(2).call("kv.put", PUT);
  s.loop.advance(500);
  accept();
  expect(s.results(first, second).map(({ revision }) => revision)).toEqual([2, 3]);
  expect(s.commandsCommitted().flat()).toEqual(["kv.put", "kv.put"]);
});

it("a follower reports that it is blocked, and recovers without a further command", () => {
  const s = new Cluster(3);
  s.loop.advance(5_000);
  const isBlocked = () => s.replicas[1]!.coordinator.status().isBlocked;
  const findings = () => s.result(s.client(3).call("diagnosis.list", {})).findings;
  const accept = rejectCommands(s);
  const put = s.client(2).call("kv.put", PUT);
  s.loop.advance(2_000);
  expect(isBlocked()).toBe(false);
  expect(s.code(put)).toBe("UNAVAILABLE");
  expect(isBlocked()).toBe(true);
  expect(findings()).toMatchObject([{ code: "member-blocked", name: "n2" }]);
  accept();
  s.loop.advance(2_000);
  expect(isBlocked()).toBe(false);
  expect(findings()).toEqual([]);
});
