/**
 * etcd's API in a restored cluster: with a lease from the backup, and in the quiet time. An exact
 * copy of the backup, whose leases stay valid, is the control.
 */
import { describe, expect, test } from "vitest";
import type { ApiContext } from "../../src/api/context.js";
import { FairCalls } from "../../src/api/overload/calls.js";
import type { RpcStream } from "../../src/etcd/grpc/method.js";
import { Backend } from "../../src/etcd/v3/backend.js";
import { electionService } from "../../src/etcd/v3/election.js";
import { kvService } from "../../src/etcd/v3/kv.js";
import { leaseService } from "../../src/etcd/v3/lease.js";
import { lockService } from "../../src/etcd/v3/lock.js";
import { localAdminAt } from "../../src/replica/kernel/permissions/caller.js";
import { Slices } from "../../src/transport/fairness/slices.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { BACKUP, RestoredHoldings } from "../replica/features/recovery/holdings.js";

class World extends RestoredHoldings {
  readonly methods = methodsOf(this);

  /** Returns the list that receives the responses, in the form of the JSON gateway. */
  async etcd(name: string, json: object, isOver = () => false): Promise<object[]> {
    const method = this.methods.get(name)!;
    const responses: object[] = [];
    const call: RpcStream<unknown> = {
      metadata: {},
      source: new ClientSource({ address: "", connection: {} }),
      caller: localAdminAt(""),
      get isOver() {
        return isOver();
      },
      whenOver: () => {},
      receiveCancellation: async () => {},
      send: response => responses.push(method.response.toJson(response)) > 0,
      onDrain: () => {},
      pause: () => {},
      end: error => void (error && responses.push({ error: error.message })),
    };
    const request = method.request.fromJson(json);
    if (method.kind === "unary") method.handle(request, call).then(call.send, call.end);
    else method.open(call).message(request);
    await this.pass(10);
    return responses;
  }

  async pass(ms: number): Promise<void> {
    for (let step = 0; step < 10; step++) {
      await new Promise(resolve => setImmediate(resolve));
      this.loop.advance(ms / 10);
    }
  }
}

/** The other services of etcd's API concern neither leases nor locks. */
function methodsOf({ replicas, loop: clock }: RestoredHoldings) {
  const { coordinator } = replicas[0]!;
  const calls = new FairCalls({ clock, coordinator });
  const slices = new Slices({ clock, endOfTurn: clock });
  const context: Partial<ApiContext> = { coordinator, clock, calls, slices, observe: () => {} };
  const backend = new Backend(context as ApiContext);
  const services = [kvService, leaseService, lockService, electionService];
  return new Map(services.flatMap(service => [...service(backend)]));
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const ID = BigInt(`0x${BACKUP.lease}`).toString();
const { recipe } = BACKUP.locks;
const [name, key] = [base64(recipe.name), base64(recipe.key)];
const leader = { name, key, rev: recipe.token, lease: ID };
const FREE = base64("free");

/** The transaction with which Go's `concurrency.Mutex` requests a lock. */
function mutex(lockName: string, lease = BACKUP.lease) {
  const key = base64(`${lockName}/${lease}`);
  return {
    compare: [{ key, target: "CREATE", create_revision: 0 }],
    success: [{ request_put: { key, lease: BigInt(`0x${lease}`).toString() } }],
    failure: [{ request_range: { key } }],
  };
}

const NOT_FOUND = "etcdserver: requested lease not found";
const EXPIRED = "mutex: session is expired";

const REJECTED = [
  ["Put", { key: base64(`free/${BACKUP.lease}`), lease: ID }, NOT_FOUND],
  ["Txn", mutex("free"), NOT_FOUND],
  ["Txn", mutex(recipe.name), NOT_FOUND],
  ["Lock", { name: FREE, lease: ID }, NOT_FOUND],
  ["Lock", { name, lease: ID }, EXPIRED],
  ["Campaign", { name: FREE, lease: ID }, NOT_FOUND],
  ["Campaign", { name, lease: ID }, EXPIRED],
] as const;

/** These calls read or write keys that exist until the lease expires, or name no lease at all. */
const UNAFFECTED = [
  ["Range", { key }],
  ["RangeStream", { key }],
  ["Put", { key: FREE, lease: ID }],
  ["DeleteRange", { key }],
  ["LeaseGrant", { ID: 7, TTL: 60 }],
  ["LeaseRevoke", { ID }],
  ["LeaseTimeToLive", { ID }],
  ["LeaseLeases", {}],
  ["Unlock", { key }],
  ["Proclaim", { leader, value: FREE }],
  ["Leader", { name }],
  ["Observe", { name }],
  ["Resign", { leader }],
] as const;

const exactCopy = () => new World({ keepsLeases: true });
const SUCCESS = [expect.not.objectContaining({ error: expect.anything() })];

test("every method has a case, except for the compaction of the history", () => {
  const tried = [
    "Compact",
    "LeaseKeepAlive",
    ...[...REJECTED, ...UNAFFECTED].map(([method]) => method),
  ];
  expect(new Set(tried)).toEqual(new Set(new World().methods.keys()));
});

describe("with a lease from the backup", () => {
  test.each(REJECTED)("%s %j is rejected", async (method, request, error) => {
    expect(await new World().etcd(method, request)).toEqual([{ error }]);
    expect(await exactCopy().etcd(method, request)).toEqual(SUCCESS);
  });

  test.each(UNAFFECTED)("%s %j is answered as usual", async (method, request) => {
    const responses = await exactCopy().etcd(method, request);
    expect(responses).toEqual(SUCCESS);
    expect(await new World().etcd(method, request)).toEqual(responses);
  });

  test("a keep-alive is answered without a TTL", async () => {
    const header = expect.anything();
    expect(await new World().etcd("LeaseKeepAlive", { ID })).toEqual([{ header, ID }]);
    expect(await exactCopy().etcd("LeaseKeepAlive", { ID })).toEqual([{ header, ID, TTL: "20" }]);
  });
});

test("a mutex does not continue with a key once its lease has ended", async () => {
  const s = exactCopy();
  await s.etcd("Put", { key: base64("free/7") });
  await s.etcd("LeaseGrant", { ID: 7, TTL: 60 });
  await s.etcd("LeaseRevoke", { ID: 7 });
  expect(await s.etcd("Txn", mutex("free", "7"))).toEqual([{ error: NOT_FOUND }]);
});

test.each([
  ["Lock", { name: FREE, lease: 7 }],
  ["Lock", { name: FREE, lease: 0 }],
  ["Campaign", { name: FREE, lease: 7 }],
  ["Txn", mutex("free", "7")],
])("%s %j waits until the quiet time ends", async (method, request) => {
  const s = new World({ quietMs: 2_000 });
  await s.etcd("LeaseGrant", { ID: 7, TTL: 60 });
  const responses = await s.etcd(method, request);
  await s.pass(1_500);
  expect(responses).toEqual([]);
  await s.pass(1_500);
  expect(responses).toEqual(SUCCESS);
});

describe("in a long quiet time", () => {
  async function quietWorld(): Promise<World> {
    const s = new World({ quietMs: 3_600_000 });
    await s.etcd("LeaseGrant", { ID: 7, TTL: 60 });
    return s;
  }
  async function shorten(s: World): Promise<void> {
    s.do("recovery.update", { quietMs: 0 });
    await s.pass(3_000);
  }

  test("a mutex proceeds soon after an operator has ended that time", async () => {
    const s = await quietWorld();
    const responses = await s.etcd("Txn", mutex("free", "7"));
    await shorten(s);
    expect(responses).toMatchObject([{ succeeded: true }]);
  });

  test("a mutex that gives up leaves no request behind", async () => {
    const s = await quietWorld();
    let isOver = false;
    const responses = await s.etcd("Txn", mutex("free", "7"), () => isOver);
    isOver = true;
    await shorten(s);
    expect(responses).toEqual([{ error: "context canceled" }]);
    expect(s.do("lock.inspect", { name: "free" })).toMatchObject({ holderCount: 0 });
  });

  test("a put of a mutex's key fails with the reason", async () => {
    const responses = await (await quietWorld()).etcd("Put", { key: base64("free/7"), lease: 7 });
    expect(responses).toEqual([{ error: expect.stringContaining("restored from a backup") }]);
  });

  test("observers from before and after the election report the leader once", async () => {
    const s = await quietWorld();
    const before = await s.etcd("Observe", { name: FREE });
    const campaign = s.send("election.campaign", { name: "free", lease: "7", waitMs: -1 });
    await shorten(s);
    const key = base64(String((s.result(campaign) as { key: string }).key));
    expect(before).toMatchObject([{ kv: { key } }]);
    expect(await s.etcd("Observe", { name: FREE })).toMatchObject([{ kv: { key } }]);
  });
});
