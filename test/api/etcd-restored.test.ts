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
  async etcd(name: string, json: object): Promise<object[]> {
    const method = this.methods.get(name)!;
    const responses: object[] = [];
    const call: RpcStream<unknown> = {
      metadata: {},
      source: new ClientSource({ address: "", connection: {} }),
      caller: localAdminAt(""),
      isOver: false,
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
function mutex(lockName: string) {
  const key = base64(`${lockName}/${BACKUP.lease}`);
  return {
    compare: [{ key, target: "CREATE", create_revision: 0 }],
    success: [{ request_put: { key, lease: ID } }],
    failure: [{ request_range: { key } }],
  };
}

const NOT_FOUND = "etcdserver: requested lease not found";
const EXPIRED = "mutex: session is expired";

const REJECTED = [
  ["Put", { key: base64(`free/${BACKUP.lease}`), lease: ID }, NOT_FOUND],
  ["Txn", mutex("free"), NOT_FOUND],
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
  ["Txn", mutex(recipe.name)],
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

test.each([
  ["Lock", 7],
  ["Lock", 0],
  ["Campaign", 7],
])("%s with lease %i waits until the quiet time ends", async (method, lease) => {
  const s = new World({ quietMs: 2_000 });
  await s.etcd("LeaseGrant", { ID: 7, TTL: 60 });
  const responses = await s.etcd(method, { name: FREE, lease });
  await s.pass(1_500);
  expect(responses).toEqual([]);
  await s.pass(1_500);
  expect(responses).toEqual(SUCCESS);
});
