/** Random programs that use every operation with names, over a WebSocket session in virtual time. */
import type { OperationName } from "holdfast-protocol";
import { FieldCodec } from "../../../src/api/calls/byte-strings.js";
import { checkedOperations } from "../../../src/api/calls/validation.js";
import { API_LIMITS } from "../../../src/api/limits.js";
import { Namespace } from "../../../src/api/namespace/namespace.js";
import { FairCalls } from "../../../src/api/overload/calls.js";
import { FrameSession } from "../../../src/api/websocket/session.js";
import { SeededRandom } from "../../../src/base/random.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import type { Cluster } from "../../replica/cluster.js";

const operations = checkedOperations();
const DAY_MS = 86_400_000;

// biome-ignore lint/suspicious/noExplicitAny: tests read messages of any shape.
export type Message = any;

/** A client of one node. `namespace` is "" for the root. */
export class Caller {
  readonly messages: Message[] = [];
  readonly #s: Cluster;
  readonly #session: FrameSession;
  #id = 0;

  constructor(s: Cluster, namespace: string, hello: object = {}, node = 1) {
    const { coordinator } = s.replicas[node - 1]!;
    const context = {
      coordinator,
      operations,
      codec: new FieldCodec(nodeBytes, "json"),
      clock: s.loop,
      calls: new FairCalls({ clock: s.loop, coordinator }),
      endOfTurn: s.loop,
      limits: API_LIMITS,
      observe: () => {},
      nextRequestId: () => "r",
    };
    this.#s = s;
    this.#session = new FrameSession(context, {
      send: messages => void this.messages.push(...JSON.parse(JSON.stringify(messages))),
      bufferedBytes: () => 0,
      close: () => {},
      namespace: namespace === "" ? null : new Namespace(namespace),
    });
    this.#session.receive([{ hello: { v: 1, ...hello } }]);
  }

  /** Returns the response, or undefined while the call waits. Every call takes the same time. */
  call(op: OperationName, params: object = {}): Message {
    const response = this.send(op, params);
    this.#s.loop.advance(40);
    return response();
  }

  /** Sends a request without letting any time pass, and returns a getter for its response. */
  send(op: OperationName, params: object): () => Message {
    const id = ++this.#id;
    const from = this.messages.length;
    this.#session.receive([{ id, op, params: JSON.parse(JSON.stringify(params)) }]);
    return () => this.messages.slice(from).find(one => one.id === id && one.event === undefined);
  }
}

/** Returns the parameters of a random call of each operation. */
function generators(random: SeededRandom, names: readonly string[], leases: string[], seen: Seen) {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T;
  const maybe = <T>(value: T): T | undefined => pick([value, undefined]);
  const recent = (items: Message[]): Message => items.at(-1 - random.below(2)) ?? items.at(-1);
  const name = () => pick(names);
  const lease = () => pick(leases);
  const named = () => ({ name: name() });
  const job = () => ({ job: name() });
  const span = () =>
    pick([
      { key: name() },
      { prefix: pick(["", name()]) },
      { key: name(), toEnd: true },
      { key: name(), rangeEnd: pick(["", name()]) },
    ]);
  const page = () => ({ after: maybe(pick(["", name()])), limit: maybe(2) });
  const list = () => ({ prefix: maybe(pick(["", name()])), ...page() });
  const range = () => ({ ...maybe(span()), ...page(), order: maybe("descend") });
  const grant = (grants = seen.grants) => {
    const { name = "x", key = "x/1", token = 1 } = recent(grants) ?? {};
    return pick([{ key }, { name, token }]);
  };
  const claim = () => recent(seen.claims) ?? { name: "x", token: 1 };
  const item = () => (({ name, token }) => ({ queue: name, token }))(claim());
  const heldBy = () => pick([undefined, undefined, grant(), item()]);
  const put = () => ({ key: name(), value: name(), prev: true, lease: maybe(lease()) });
  const push = () => ({ ...named(), value: name(), dedupeKey: maybe("k"), group: maybe("g") });
  const draw = () => ({ ...named(), ...pick([{}, { key: name() }, { item: item() }]) });
  const step = (): object =>
    pick<() => object>([
      () => ({ put: put() }),
      () => ({ append: { prefix: name(), value: "", sequence: maybe(name()) } }),
      () => ({ delete: { ...span(), prev: true } }),
      () => ({ range: range() }),
      () => ({ push: push() }),
      () => ({ ack: claim() }),
      () => ({ draw: draw() }),
      () => ({ txn: { success: [step()] } }),
    ])();
  const subject = () => ({ kind: pick(["lock", "queue"]), ...named() });
  const wait = () => ({ lease: lease(), waitMs: maybe(pick([-1, 100])) });
  const times = { fromMs: 1_700_000_000_000, toMs: 1_700_000_000_000 + 2 * DAY_MS };
  return {
    "kv.put": () => ({ ...put(), heldBy: heldBy(), prevExist: maybe(false) }),
    "kv.append": () => ({ prefix: name(), value: "", lease: maybe(lease()), heldBy: heldBy() }),
    "kv.get": () => ({ key: name() }),
    "kv.range": () => ({ ...range(), markLocks: true }),
    "kv.delete": () => ({ ...span(), prev: true, locks: pick([undefined, undefined, true]) }),
    "kv.txn": () => ({
      compare: [{ ...span(), target: "version", op: "<", to: 2 }],
      success: [step(), step()],
      failure: [step()],
      heldBy: heldBy(),
    }),
    "watch.start": () => ({ ...span(), prev: true }),
    "lease.get": () => ({ lease: lease() }),
    "lease.list": () => ({}),
    "lease.keepalive": () => ({ leases }),
    "lock.acquire": () => ({
      ...pick([named(), named(), { names: [...new Set([name(), name()])] }]),
      ...wait(),
      actor: maybe("t"),
      position: true,
    }),
    "lock.wait": () => ({ key: recent(seen.grants)?.key ?? "x/1", waitMs: 0 }),
    "lock.release": grant,
    "lock.check": grant,
    "lock.inspect": named,
    "lock.list": () => pick([list(), { orderBy: "wait", search: pick(["a", "x", "/"]) }]),
    "lock.annotate": () => ({ ...grant(), progress: "half" }),
    "lock.yield": () => pick([named(), grant()]),
    "lock.break": () => ({ ...grant(), force: maybe(true) }),
    "lock.configure": () => ({ ...named(), permits: pick([0, 0, 2]) }),
    // A slot near a revision would sort differently once the neighbours have used revisions.
    "slot.claim": () => ({ ...job(), slot: 1e6 + random.below(3), lease: lease() }),
    "slot.finish": () => ({ ...grant(seen.runs), outcome: pick(["done", "failed"]) }),
    "slot.list": job,
    "slot.jobs": list,
    "slot.forget": job,
    "job.define": () => ({ ...job(), everyMs: DAY_MS }),
    "job.report": () => ({ ...job(), everyMs: DAY_MS, lease: lease() }),
    "job.claim": () => ({ ...job(), ...wait() }),
    "job.get": job,
    "job.list": list,
    "job.runs": job,
    "job.pause": job,
    "job.resume": job,
    "job.run": job,
    "job.request": () => ({ ...job(), ...times }),
    "job.preview": () => ({ ...job(), ...times }),
    "job.stop": job,
    "job.forget": job,
    "job.describe": () => ({ ...job(), description: "backs up" }),
    "job.attach": () => ({ ...grant(seen.runs), command: "holdfast get a/b/x" }),
    "job.output": job,
    "election.campaign": () => ({ ...named(), ...wait(), value: name() }),
    "election.proclaim": () => ({ ...grant(), value: "new" }),
    "election.resign": grant,
    "election.leader": named,
    "election.observe": named,
    "election.list": list,
    "partition.join": () => ({ ...named(), count: 2, lease: lease(), settleMs: 0 }),
    "partition.leave": () => ({ ...named(), lease: lease() }),
    "partition.observe": () => ({ ...named(), lease: lease() }),
    "partition.list": list,
    "partition.inspect": named,
    "partition.forget": named,
    "queue.push": push,
    "queue.claim": () => ({ ...named(), ...wait() }),
    "queue.extend": claim,
    "queue.ack": () => ({ ...claim(), put: maybe([{ key: name(), value: "" }]) }),
    "queue.nack": () => ({ ...claim(), outcome: pick(["retry", "dead"]), error: "no a/b/file" }),
    "queue.inspect": named,
    "queue.list": list,
    "queue.groups": named,
    "queue.items": named,
    "queue.requeue": named,
    "queue.purge": named,
    "queue.dropkeys": named,
    "queue.configure": () => ({ ...named(), paused: pick([true, false, false]) }),
    "queue.find": () => ({ ...named(), dedupeKey: "k" }),
    "queue.cancel": () => ({ ...named(), dedupeKey: "k" }),
    "queue.tenants": () => ({ ...named(), after: maybe("t") }),
    "queue.configuretenants": () => ({ ...named(), label: "tenant" }),
    "queue.limittenant": () => ({ ...named(), tenant: "u", maxClaimed: 1 }),
    "sequence.next": draw,
    "sequence.get": named,
    "sequence.list": list,
    "sequence.set": () => ({ ...named(), nextNumber: 2 }),
    "sequence.drop": () => ({ ...named(), nextNumber: 2 }),
    "sequence.dropkeys": named,
    "diagnosis.list": () => ({}),
    "diagnosis.explain": () => ({ name: name() + pick(["", "", "/", "z"]) }),
    "diagnosis.find": () => ({ text: pick(["a", "x", "/", name()]) }),
    "diagnosis.history": () => ({ name: maybe(name()) }),
    "diagnosis.expect": () =>
      pick([
        { ...subject(), holdMs: 1 },
        { ...subject(), permanent: true },
      ]),
    "diagnosis.expectations": () => ({ kind: pick(["lock", "queue"]), ...page() }),
    "diagnosis.mute": () => ({ ...subject(), forMs: DAY_MS, why: "known" }),
    "diagnosis.mutes": () => ({}),
    "diagnosis.unmute": subject,
    "client.list": () => ({ name: maybe(name()) }),
    "live.next": () => ({
      reads: [
        { operation: "lock.list", params: list() },
        { operation: "client.list", params: {} },
        { operation: "diagnosis.list", params: {} },
        { operation: "job.get", params: job() },
      ],
    }),
    "activity.lock": named,
    "activity.queue": named,
  } satisfies Partial<Record<OperationName, () => object>>;
}

interface Seen {
  readonly grants: Message[];
  readonly runs: Message[];
  readonly claims: Message[];
}

/** These operations create what the others need. */
const FREQUENT: OperationName[] = [
  "kv.put",
  "lock.acquire",
  "job.define",
  "slot.claim",
  "queue.push",
  "queue.claim",
  "diagnosis.mute",
];

export interface Program {
  readonly seed: number;
  readonly names: readonly string[];
  readonly steps: number;
}

/** Returns the operations that have succeeded. */
export function run(s: Cluster, caller: Caller, { seed, names, steps }: Program): Set<string> {
  const random = new SeededRandom(seed);
  const leases = [1, 2, 3].map(n => (seed * 16 + n).toString(16));
  for (const lease of leases) caller.call("lease.grant", { lease, ttlMs: DAY_MS, owner: lease });
  const seen: Seen = { grants: [], runs: [], claims: [] };
  const all: Record<string, () => object> = generators(random, names, leases, seen);
  const choices = [...Object.keys(all), ...Array(5).fill(FREQUENT).flat()] as OperationName[];
  const succeeded = new Set<string>();
  for (let step = 1; step <= steps; step++) {
    // Some findings appear only after a while.
    if (step % 100 === 0) s.loop.advance(70_000);
    const op = choices[random.below(choices.length)]!;
    const params = all[op]!() as Message;
    const { ok } = caller.call(op, params) ?? {};
    if (ok === undefined) continue;
    succeeded.add(op);
    if (op === "lock.acquire" || op === "election.campaign") seen.grants.push(ok);
    if (op === "slot.claim" || op === "job.claim") seen.runs.push(ok);
    if (op === "queue.claim")
      for (const { token } of ok.items) seen.claims.push({ name: params.name, token });
  }
  return succeeded;
}
