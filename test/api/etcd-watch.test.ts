/** What etcd's clients rely on in the responses to their watches. */
import type { PushedEvent, WatchedChange } from "holdfast-protocol";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Http2Call } from "../../src/etcd/grpc/call.js";
import { byteString, bytesOf, numberOf } from "../../src/etcd/v3/values.js";
import type { FakeCall } from "./fake-coordinator.js";
import { GrpcClient, type Stream } from "./grpc-client.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

/** The revision of the scripted node. */
const NOW = rev(12);

let node: NodeUnderTest;
let client: GrpcClient;
let watch: Stream<"WatchRequest", "WatchResponse">;

beforeEach(async () => {
  node = await startNode();
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: NOW });
  client = new GrpcClient(node.url);
  watch = client.open("/etcdserverpb.Watch/Watch", ["WatchRequest", "WatchResponse"]);
});
afterEach(async () => {
  vi.restoreAllMocks();
  client.close();
  await node.stop();
});

const create = (fields: object): void =>
  watch.send({ create_request: { key: bytesOf("k"), ...fields } });

const put = (revision: number, value = "v", key = "k"): WatchedChange => ({
  kind: "put",
  key,
  value,
  createRevision: revision,
  modRevision: revision,
  version: 1,
});

function tell({ connection, context }: FakeCall, revision: number, changes: WatchedChange[]): void {
  connection.push({ event: "watch", id: context.id ?? 0, revision, changes });
}

/** The next response, reduced to the fields that are checked here. */
async function next() {
  const response = await watch.next();
  const { header, watch_id, created, canceled, events } = response;
  return {
    id: numberOf(watch_id),
    revision: numberOf(header?.revision ?? watch_id),
    created,
    canceled,
    events: events.map(({ kv }) => `${byteString(kv?.key ?? Buffer.alloc(0))}`),
    reason: response.cancel_reason,
    compacted: numberOf(response.compact_revision),
    isPart: response.fragment,
  };
}

test("a watch from now on begins after this node's present revision", async () => {
  create({});
  expect(await next()).toMatchObject({ id: 0, created: true, revision: NOW });
  const call = node.coordinator.lastCall;
  expect(call.params).toEqual({ key: "k", from: NOW });
  tell(call, NOW, [put(NOW)]);
  tell(call, NOW + 1, [put(NOW + 1)]);
  expect(await next()).toMatchObject({ revision: NOW + 1, events: ["k"] });
});

test("a batch of revisions is one response, with the last revision in its header", async () => {
  create({ start_revision: rev(3) });
  await next();
  const call = node.coordinator.lastCall;
  expect(call.context.takesBatches).toBe(true);
  tell(call, rev(8), [put(rev(3)), put(rev(5)), put(rev(8))]);
  expect(await next()).toMatchObject({ revision: rev(8), events: ["k", "k", "k"] });
});

test("watches that receive the same batch share its encoding, and skip what precedes them", async () => {
  for (const start_revision of [NOW, 0, NOW]) create({ start_revision });
  for (let n = 0; n < 3; n++) await next();
  const encodePart = vi.spyOn(Http2Call.prototype, "encodePart");
  const changes = [put(NOW, "v", "old"), put(NOW + 1, "v", "new")];
  for (const call of node.coordinator.calls.slice(-3)) tell(call, NOW + 1, changes);
  expect(await next()).toMatchObject({ id: 0, revision: NOW + 1, events: ["old", "new"] });
  expect(await next()).toMatchObject({ id: 1, revision: NOW + 1, events: ["new"] });
  expect(await next()).toMatchObject({ id: 2, revision: NOW + 1, events: ["old", "new"] });
  expect(encodePart).toHaveBeenCalledTimes(2);
});

test("a large batch is not freed when its first watch has sent it", async () => {
  for (let n = 0; n < 2; n++) {
    create({});
    await next();
  }
  const value = "\xff".repeat(100_000);
  const changes = [put(NOW + 1, value)];
  for (const call of node.coordinator.calls.slice(-2)) {
    tell(call, NOW + 1, changes);
    const { events } = await watch.next();
    expect(byteString(events[0]?.kv?.value ?? Buffer.alloc(0)) === value).toBe(true);
  }
});

test("a large batch pauses the watches of its stream until it has been sent", async () => {
  create({});
  await next();
  const call = node.coordinator.lastCall;
  tell(call, NOW + 1, [put(NOW + 1, "x".repeat(100_000))]);
  expect(call.connection.held).toBe(true);
  await next();
  expect(call.connection.held).toBe(false);
});

test("a revision is split only for clients that accept fragments", async () => {
  const large = "x".repeat(1024 * 1024);
  const changes = [put(rev(13), large, "a"), put(rev(13), large, "b")];
  create({});
  create({ fragment: true });
  await next();
  await next();
  const [whole, split] = node.coordinator.calls.slice(-2) as [FakeCall, FakeCall];
  tell(whole, rev(13), changes);
  expect(await next()).toMatchObject({ id: 0, events: ["a", "b"], isPart: false });
  tell(split, rev(13), changes);
  expect(await next()).toMatchObject({ id: 1, events: ["a"], isPart: true });
  expect(await next()).toMatchObject({ id: 1, events: ["b"], isPart: false });
});

test("a watch that cannot begin is answered with the reason", async () => {
  create({ watch_id: 7 });
  expect(await next()).toMatchObject({ id: 7, created: true, canceled: false });
  create({ watch_id: 7 });
  const reason = "mvcc: duplicate watch ID provided on the WatchStream";
  expect(await next()).toMatchObject({ id: -1, created: true, canceled: true, reason });
  create({ range_end: bytesOf("a") });
  expect(await next()).toMatchObject({ id: -1, reason: "mvcc: watcher range is empty" });
});

test("a watch that begins before the history gets the first revision that is left", async () => {
  node.coordinator.scripts["watch.start"] = call =>
    call.fail({ code: "HISTORY_GONE", message: "gone", details: { oldestRevision: rev(9) } });
  create({ start_revision: rev(2) });
  expect(await next()).toMatchObject({ created: true, canceled: false });
  expect(await next()).toMatchObject({ canceled: true, compacted: rev(9), reason: "" });
});

test("a cancelled watch gets a last response, and its id can be used again", async () => {
  create({ watch_id: 5 });
  await next();
  const call = node.coordinator.lastCall;
  watch.send({ cancel_request: { watch_id: 5 } });
  create({ watch_id: 6 });
  await next();
  expect(call.cancelled).toBe(true);
  call.connection.push({ event: "end", id: call.context.id ?? 0 });
  expect(await next()).toMatchObject({ id: 5, canceled: true, compacted: 0 });
  create({ watch_id: 5 });
  expect(await next()).toMatchObject({ id: 5, created: true, canceled: false });
});

test("progress is sent to clients that request it", async () => {
  create({});
  create({ progress_notify: true });
  await next();
  await next();
  for (const call of node.coordinator.calls.slice(-2)) tell(call, rev(20), []);
  expect(await next()).toMatchObject({ id: 1, revision: rev(20), events: [] });
});

/** After "no leader" Go's client never resumes its watches. */
test.each(["NO_QUORUM", "UNAVAILABLE", "SHUTTING_DOWN"] as const)(
  "streams that end with %s are resumed by etcd's clients",
  async code => {
    const error = { code, message: "not now" };
    const resumed = { status: "14", message: expect.not.stringContaining("no leader") };
    create({});
    await next();
    const { connection, context } = node.coordinator.lastCall;
    connection.push({ event: "end", id: context.id ?? 0, error } as PushedEvent);
    expect(await watch.end()).toMatchObject(resumed);
    node.coordinator.scripts["watch.start"] = call => call.fail(error);
    watch = client.open("/etcdserverpb.Watch/Watch", ["WatchRequest", "WatchResponse"]);
    create({});
    expect(await watch.end()).toMatchObject(resumed);
    node.coordinator.scripts["lease.keepalive"] = call => call.fail(error);
    const leases = ["LeaseRequest", "LeaseKeepAliveResponse"] as const;
    const keepAlive = client.ask("/etcdserverpb.Lease/LeaseKeepAlive", leases, { ID: 7 });
    expect(await keepAlive).toMatchObject(resumed);
  },
);

test("a watch whose reader loses the right to it ends alone", async () => {
  create({});
  create({});
  await next();
  await next();
  const [first, second] = node.coordinator.calls.slice(-2) as [FakeCall, FakeCall];
  const error = { code: "PERMISSION_DENIED", message: "no" };
  first.connection.push({ event: "end", id: first.context.id ?? 0, error } as PushedEvent);
  expect(await next()).toMatchObject({
    id: 0,
    canceled: true,
    reason: "etcdserver: permission denied",
  });
  tell(second, rev(13), [put(rev(13))]);
  expect(await next()).toMatchObject({ id: 1, events: ["k"] });
});

test("calls that need a leader fail without one", async () => {
  node.coordinator.position = () => ({ revision: NOW, term: 3, hasLeader: false });
  const range = ["RangeRequest", "RangeResponse"] as const;
  const headers = { hasleader: "true" };
  const refused = { status: "14", message: "etcdserver: no leader" };
  const asked = { key: bytesOf("k") };
  expect(await client.ask("/etcdserverpb.KV/Range", range, asked, headers)).toMatchObject(refused);
});

test("events for clients that have disconnected are dropped", async () => {
  create({});
  await next();
  const watching = node.coordinator.lastCall;
  let unanswered: FakeCall | null = null;
  node.coordinator.scripts["kv.put"] = call => {
    unanswered = call;
  };
  const types = ["PutRequest", "PutResponse"] as const;
  const headers = { "grpc-timeout": "50m" };
  const late = await client.ask("/etcdserverpb.KV/Put", types, { key: bytesOf("k") }, headers);
  expect(late.status).toBe("4");
  (unanswered as FakeCall | null)?.succeed({ key: "k", revision: rev(13) });
  client.close();
  tell(watching, rev(13), [put(rev(13))]);
  await vi.waitFor(() => expect(watching.connection.closed).not.toBeNull(), 10_000);
  expect((await node.ask("GET", "/health")).status).toBe(200);
});
