/**
 * etcd's v3 API on a follower of three nodes: calls of all its services, as protobuf and as JSON,
 * with valid, extreme and contradictory fields, in any order on a stream, cancelled at any time.
 * Every call is answered, never with an internal error; nothing is left behind, and all three nodes
 * have the same state.
 */

import fc from "fast-check";
import { pino } from "pino";
import { makeApiContext } from "../../../src/api/context.js";
import type { Method, RequestReader, RpcStream } from "../../../src/etcd/grpc/method.js";
import { RpcError, STATUS } from "../../../src/etcd/grpc/status.js";
import type { MessageType } from "../../../src/etcd/v3/codec.js";
import type { MessageName } from "../../../src/etcd/v3/messages.js";
import { Backend, etcdServices } from "../../../src/etcd/v3/services.js";
import type { Caller } from "../../../src/replica/coordinator/index.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import type { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import { ClientSource } from "../../../src/transport/fairness/source.js";
import { Cluster } from "../../replica/cluster.js";
import { type Mutation, mutate, mutations } from "../mutator.js";
import { type FuzzTarget, hold } from "../target.js";
import { messageOf } from "./etcd-requests.js";

type Step =
  | {
      /** Service and method. */
      readonly call: string;
      readonly say: readonly object[];
      /** Absent: as JSON. Else as protobuf, with these changes. */
      readonly changes?: readonly Mutation[];
      /** The client keeps its side of the stream open. */
      readonly stays?: boolean;
    }
  | { readonly waitMs: number }
  /** The open call with this number is cancelled. */
  | { readonly leave: number };

/** Longer than any request waits for the log or for its turn. */
const ANSWERED_WITHIN_MS = 60_000;
const BUG = "internal error, see the node's log";

const nothing = (): never => {
  throw new Error("the table of methods needs no node");
};

/** The methods with the names of their requests. */
const METHODS: readonly (readonly [string, MessageName])[] = methodNames();

function methodNames(): (readonly [string, MessageName])[] {
  const coordinator = { connect: () => ({}), identify: nothing };
  const services = etcdServices(new Backend({ coordinator } as never));
  return [...services].flatMap(([service, methods]) =>
    [...methods].map(([name, { request }]) => {
      const { name: message } = request as MessageType<MessageName>;
      return [`${service}/${name}`, message] as const;
    }),
  );
}

const step = (size: number): fc.Arbitrary<Step> =>
  fc.oneof(
    {
      weight: 12,
      arbitrary: fc.constantFrom(...METHODS, ...COMMON).chain(([call, message]) => {
        const isStream = /Watch|KeepAlive|Observe|Stream/.test(call);
        const say = fc.array(messageOf(message), { minLength: 1, maxLength: isStream ? 4 : 1 });
        return fc.record(
          { call: fc.constant(call), say, changes: changes(size), stays: fc.boolean() },
          { requiredKeys: ["call", "say"] },
        );
      }),
    },
    { weight: 2, arbitrary: fc.record({ waitMs: fc.constantFrom(0, 10, 1_500, 70_000) }) },
    { weight: 1, arbitrary: fc.record({ leave: fc.nat(3) }) },
  );

/** What later steps refer to. */
const LEASES: readonly Step[] = ["1", "2", "3"].map(ID => ({
  call: "etcdserverpb.Lease/LeaseGrant",
  say: [{ ID, TTL: "60" }],
}));
const USERS: readonly Step[] = [
  ...LEASES,
  ...["root", "u"].map(name => ({
    call: "etcdserverpb.Auth/UserAdd",
    say: [{ name, password: "root" }],
  })),
  { call: "etcdserverpb.Auth/RoleAdd", say: [{ name: "r" }] },
  { call: "etcdserverpb.Auth/UserGrantRole", say: [{ user: "root", role: "root" }] },
];

/** These change the state, and there are many ways to call them. */
const COMMON = METHODS.filter(([call]) => /KV|Lock|Election|LeaseGrant|Watch$/.test(call));
const changes = (size: number): fc.Arbitrary<Mutation[]> =>
  fc.oneof(
    { weight: 4, arbitrary: fc.constant<Mutation[]>([]) },
    { weight: 1, arbitrary: mutations(size) },
  );

/** One call as a transport would hold it. */
class Call implements RpcStream<unknown> {
  readonly metadata = {};
  readonly source = new ClientSource({ address: "10.0.0.1", connection: {} });
  caller: Caller | null = null;
  isOver = false;
  error: RpcError | null = null;
  responses = 0;
  readonly name: string;
  readonly #method: Method;
  #whenOver: (() => void)[] = [];
  #drained: () => void = () => {};

  constructor(name: string, method: Method) {
    this.name = name;
    this.#method = method;
  }

  /** Whether it ends by itself. */
  get isShort(): boolean {
    return this.#method.kind === "unary" && this.#method.waits !== true;
  }

  pause(): void {}

  begin({ say, changes: changed, stays }: Extract<Step, { call: string }>): void {
    const { request } = this.#method;
    const read = (json: object): unknown => {
      try {
        if (changed === undefined) return request.fromJson(json);
        const bytes = (request as MessageType<MessageName>).encode(
          request.fromJson(json) as object,
        );
        return request.decode(Buffer.from(mutate(bytes, changed)));
      } catch (error) {
        hold(error instanceof Error, "a message that cannot be read is an error");
        throw new RpcError(STATUS.invalidArgument, error.message);
      }
    };
    try {
      const requests = this.#open();
      for (const json of say) if (!this.isOver) requests.message(read(json));
      if (stays !== true && !this.isOver) requests.end();
    } catch (error) {
      this.#fail(error);
    }
  }

  #open(): RequestReader<unknown> {
    const method = this.#method;
    if (method.kind === "stream") return method.open(this);
    return {
      message: request => {
        method.handle(request, this).then(
          response => {
            this.send(response);
            this.end();
          },
          (error: unknown) => this.#fail(error),
        );
      },
      end: () => {},
    };
  }

  #fail(error: unknown): void {
    const bug = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.end(error instanceof RpcError ? error : new RpcError(STATUS.internal, bug));
  }

  whenOver(callback: () => void): void {
    if (this.isOver) callback();
    else this.#whenOver.push(callback);
  }

  /** Every third response fills the connection for a moment. */
  send(response: unknown): boolean {
    if (this.isOver) return true;
    const { response: type } = this.#method;
    hold(type.encode(response).length >= 0, "a response can be encoded");
    JSON.stringify(type.toJson(response));
    this.responses += 1;
    if (this.responses % 3 !== 0) return true;
    setImmediate(() => this.#drained());
    return false;
  }

  onDrain(callback: () => void): void {
    this.#drained = callback;
  }

  end(error?: RpcError): void {
    if (this.isOver) return;
    this.isOver = true;
    const callbacks = this.#whenOver;
    this.#whenOver = [];
    for (const callback of callbacks) callback();
    this.error = error ?? null;
  }

  check(): void {
    const { error } = this;
    if (error === null) return;
    // What is sent to clients that break the protocol has this status in gRPC.
    const isOfClient = /^(too many requests|missing request)/.test(error.message);
    hold(
      (error.code !== STATUS.internal || isOfClient) && error.message !== BUG,
      `${this.name} fails with ${error.code} ${error.message}`,
    );
  }
}

/** Time for the leader's answers. */
const ROUND_TRIP_MS = 5;

/** Lets a call take the steps that need no waiting. */
async function proceed(loop: VirtualEventLoop): Promise<void> {
  for (let steps = 0; steps < 5; steps += 1) {
    await settle(loop);
    loop.advance(ROUND_TRIP_MS);
  }
  await settle(loop);
}

/** Runs what is due now, with the promises that wait for it. */
async function settle(loop: VirtualEventLoop): Promise<void> {
  for (let quiet = 0; quiet < 2; ) {
    quiet = loop.turn() ? 0 : quiet + 1;
    loop.settle();
    await new Promise(resolve => setImmediate(resolve));
  }
}

export const etcd: FuzzTarget<readonly Step[]> = {
  name: "etcd",
  promise: "each call of etcd's API is answered, never by an internal error, and leaves nothing",
  reaches: ["answers and errors"],
  shortRuns: 30,

  samples: () => ({
    unlocked: [
      { call: "etcdserverpb.KV/Put", say: [{ key: "YQ==", value: "Yg==" }] },
      {
        call: "etcdserverpb.KV/Txn",
        say: [{ compare: [{ key: "YQ==", target: 1, create_revision: "-1" }], success: [] }],
        changes: [],
      },
    ],
  }),

  inputs: (_corpus, size) =>
    fc
      .tuple(fc.constantFrom([], LEASES, USERS), fc.array(step(size), { maxLength: 6 + 8 * size }))
      .map(([before, steps]) => [...before, ...steps]),

  fuzz: async steps => {
    const cluster = new Cluster(3);
    const { loop, replicas } = cluster;
    const [, follower] = replicas;
    hold(follower !== undefined, "there are three nodes");
    const { coordinator } = follower;
    // By then the leader writes the newest format.
    loop.advance(30_000);
    hold(coordinator.status().state === "ready", "the node is ready");
    const bugs: string[] = [];
    const logger = pino({ level: "error" }, { write: line => void bugs.push(line) });
    const backend = new Backend(
      makeApiContext({
        coordinator,
        clock: loop,
        endOfTurn: loop,
        bytes: nodeBytes,
        logger,
        version: "fuzz",
      }),
    );
    const services = etcdServices(backend);
    const calls: Call[] = [];
    for (const one of steps) {
      if ("waitMs" in one) loop.advance(one.waitMs);
      else if ("leave" in one) calls.filter(({ isOver }) => !isOver)[one.leave]?.end();
      else {
        const [service = "", name = ""] = one.call.split("/");
        const method = services.get(service)?.get(name);
        hold(method !== undefined, `there is a method ${one.call}`);
        const call = new Call(one.call, method);
        calls.push(call);
        call.begin(one);
      }
      await proceed(loop);
    }
    await finish(loop, calls);
    backend.close();
    hold(bugs.length === 0, `logged as a bug: ${bugs[0]}`);
    const { counters } = coordinator.status();
    for (const name of ["connections", "proposals_pending", "waits", "watches"])
      hold(counters[name] === 0, `${name} is ${counters[name]} after the last call`);
    loop.advance(5_000);
    const states = replicas.map(replica => replica.hash().hash);
    hold(new Set(states).size === 1, "all members have one state");
    const kinds = calls.map(({ error }) => (error === null ? "answers" : "errors"));
    return [...new Set(kinds)].sort().join(" and ");
  },
};

async function finish(loop: VirtualEventLoop, calls: readonly Call[]): Promise<void> {
  for (let passedMs = 0; passedMs < ANSWERED_WITHIN_MS; passedMs += 5_000) {
    if (calls.every(({ isOver, isShort }) => isOver || !isShort)) break;
    loop.advance(5_000);
    await settle(loop);
  }
  for (const { isOver, isShort, name } of calls)
    hold(isOver || !isShort, `no answer came to ${name}`);
  for (const call of calls) {
    call.check();
    call.end();
  }
  // What a call has begun may take several steps to undo.
  for (let steps = 0; steps < 5; steps += 1) {
    await settle(loop);
    loop.advance(200);
  }
  await settle(loop);
}
