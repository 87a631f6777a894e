/** Plays a scenario: a list of steps against scripted nodes. README.md describes the steps. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { deadlineFields } from "./deadline-fields.js";
import type { Driver, Told } from "./driver.js";
import { connectClients, connectProcesses, type Stage, writeUntilAtLeader } from "./fleet-steps.js";
import { type Fields, NOTHING } from "./healthy-answer.js";
import { type Pending, ScriptedCluster, wireError } from "./scripted-node.js";

export interface Scenario {
  readonly name: string;
  readonly why: string;
  readonly namespace?: string;
  readonly nodes?: number;
  readonly endpoints?: number;
  readonly startsAtFollower?: boolean;
  readonly startsSilent?: boolean;
  readonly unlinked?: boolean;
  readonly paceMs?: number;
  readonly tooOld?: boolean;
  readonly prefers?: number;
  readonly prefersWithoutPath?: boolean;
  readonly omitsScheme?: boolean;
  readonly storesKeys?: boolean;
  readonly answersCancels?: boolean;
  readonly client?: Fields;
  readonly hold?: readonly string[];
  readonly steps: readonly Fields[];
}

/** The timeout for each step, which is generous because the machine may be busy. */
const PATIENCE_MS = 30_000;
const LOOK_EVERY_MS = 10;
const NO_LEADER = { leader: undefined, serving: false };
/** The error with which a node of 0.12.0 rejects a handshake in a namespace. */
const UNKNOWN_PATH = {
  ...wireError("INVALID_REQUEST"),
  message: "this path does not accept WebSockets; use /v1/ws or a path of etcd's API",
};

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

export class StepFailure extends Error {
  readonly step: Fields;

  constructor(at: number, step: Fields, cause: unknown) {
    super(`step ${at + 1}, ${JSON.stringify(step)}: ${(cause as Error).message}`);
    this.step = step;
  }
}

/** Returns the timeout of a step, or undefined for the default. */
type Patience = (step: Fields) => number | undefined;

export class Player {
  readonly #scenario: Scenario;
  readonly #driver: Driver;
  readonly #prefix: string;
  readonly #cluster: ScriptedCluster;
  readonly #requests = new Map<string, Pending>();
  readonly #directory = mkdtempSync(join(tmpdir(), "holdfast-conformance-"));
  #patienceMs = PATIENCE_MS;
  #cutAtMs = 0;
  readonly #kinds: Readonly<Record<string, (step: Fields) => Promise<void> | void>> = {
    call: step => this.#call(step),
    request: step => this.#request(step),
    answer: step => this.#answer(step),
    event: step => this.#event(step),
    result: step => this.#result(step),
    told: step => this.#expectTold(step),
    untold: step => this.#expectNothing(step),
    hold: ({ hold }) => void this.#cluster.held.add(String(hold)),
    unavailable: ({ unavailable }) => void this.#cluster.unavailable.add(String(unavailable)),
    serve: ({ serve }) => this.#cluster.serve(String(serve)),
    together: ({ together }) =>
      this.#cluster.connection?.together(() => {
        for (const step of together as Fields[]) void this.#kindOf(step)(step);
      }),
    cut: () => {
      this.#cutAtMs = performance.now();
      this.#cluster.connection?.cut();
    },
    stall: ({ stall }) => {
      this.#cluster.stalls = Number(stall);
    },
    admit: step => this.#admit(step),
    reject: ({ reject, nodes }) => {
      this.#cluster.rejectingNodes = Array.isArray(nodes) ? nodes.map(String) : null;
      this.#cluster.rejectsWith = reject === "namespace" ? 400 : Number(reject);
      this.#cluster.rejection = reject === "namespace" ? UNKNOWN_PATH : null;
    },
    rejected: async ({ rejected }) => {
      await this.#until("rejected handshakes", () => this.#cluster.rejected >= Number(rejected));
    },
    dials: step => this.#dials(step),
    at: ({ at }) => {
      const { connection, leader } = this.#cluster;
      if (typeof at === "number") expectEqual("the node", connection?.node.id, String(at));
      else expectEqual("the node", connection?.node === leader ? "leader" : "follower", at);
    },
    busy: () => writeUntilAtLeader(this.#stage),
    clients: ({ clients }) => connectClients(this.#stage, Number(clients)),
    processes: ({ processes }) => connectProcesses(this.#stage, Number(processes)),
    stop: () => this.#cluster.connection?.stop(),
    silence: () => {
      const node = this.#cluster.connection?.node;
      if (node !== undefined) node.isSilent = true;
    },
    isolate: () => {
      const { connection } = this.#cluster;
      if (connection !== undefined) connection.isServing = false;
    },
    serving: ({ serving }) => {
      this.#cluster.isServing = serving === true;
    },
    probes: async ({ probes, atMost = Number.POSITIVE_INFINITY }) => {
      await this.#until("probes", () => this.#cluster.probes >= Number(probes));
      if (this.#cluster.probes > Number(atMost)) throw new Error("the client probes too often");
    },
    hello: step => this.#hello(step),
    end: ({ end, reason }) => {
      this.#cluster.endedLeases.set(String(this.#grant(end).lease), reason);
    },
    refuse: ({ refuse }) => void this.#cluster.refusedTokens.add(String(refuse)),
    denied: ({ denied }) => this.#cluster.storeDenial(this.#named(denied)),
    token: ({ token }) => this.#writeToken(String(token)),
    store: step => this.#cluster.keys.store(step),
    stored: async ({ stored, ...expected }) => {
      const { keys } = this.#cluster;
      await this.#until(`the key ${stored}`, () => matches(keys.describe(stored), expected));
    },
    expire: ({ expire }) => this.#cluster.expireKey(String(expire)),
    cancelled: step => this.#cancelled(step),
    cluster: ({ cluster }) => {
      this.#cluster.welcome = { ...this.#cluster.welcome, clusterId: cluster };
    },
    others: ({ others, leaderless, afterMs = 0 }) => {
      const { nodes, connection } = this.#cluster;
      for (const node of nodes.filter(one => one !== connection?.node)) {
        node.welcome = { clusterId: others, ...(leaderless === true ? NO_LEADER : {}) };
        node.surveyDelayMs = Number(afterMs);
      }
    },
    leaderless: () => {
      const { connection } = this.#cluster;
      if (connection === undefined) return;
      connection.node.welcome = NO_LEADER;
      connection.isServing = false;
    },
    asked: async ({ asked }) => {
      await this.#until("a question", () => this.#cluster.surveys >= Number(asked));
      if (this.#cluster.surveys > Number(asked)) throw new Error("the client asks too often");
    },
    supports: ({ supports }) => {
      this.#cluster.welcome = { ...this.#cluster.welcome, features: supports };
    },
    pause: ({ pause: ms, since }) => {
      const passedMs = since === undefined ? 0 : performance.now() - this.#named(since).atMs;
      return pause(Math.max(Number(ms) - passedMs, 0));
    },
  };

  private constructor(
    scenario: Scenario,
    driver: Driver,
    prefix: string,
    cluster: ScriptedCluster,
  ) {
    this.#scenario = scenario;
    this.#driver = driver;
    this.#prefix = prefix;
    this.#cluster = cluster;
  }

  /** `prefix` distinguishes scenarios that share a driver. */
  static async play(
    scenario: Scenario,
    driver: Driver,
    prefix: string,
    patience?: Patience,
  ): Promise<void> {
    const cluster = await ScriptedCluster.start(scenario.nodes ?? 1);
    if (scenario.namespace !== undefined) cluster.path = `/ns/${scenario.namespace}`;
    cluster.startsAtFollower = scenario.startsAtFollower === true;
    for (const node of cluster.nodes) node.isSilent = scenario.startsSilent === true;
    cluster.isUnlinked = scenario.unlinked === true;
    cluster.storesKeys = scenario.storesKeys === true;
    cluster.answersCancels = scenario.answersCancels === true;
    cluster.paceMs = scenario.paceMs ?? cluster.paceMs;
    if (scenario.tooOld === true) cluster.welcome = { paceMs: undefined };
    const player = new Player(scenario, driver, prefix, cluster);
    try {
      await player.#play(patience);
    } finally {
      driver.send({ do: "close", as: `${prefix}close`, client: prefix });
      cluster.close(driver.exited);
      rmSync(player.#directory, { recursive: true, force: true });
    }
  }

  async #play(patience?: Patience): Promise<void> {
    const { client = {}, hold = [], steps, prefers, prefersWithoutPath } = this.#scenario;
    const { endpoints, nodes } = this.#cluster;
    const preferable = prefersWithoutPath === true ? nodes.map(({ url }) => url) : endpoints;
    for (const op of hold) this.#cluster.held.add(op);
    const { token, ...options } = client as { readonly token?: string };
    if (token !== undefined) this.#writeToken(token);
    this.#driver.send({
      do: "connect",
      as: this.#prefix,
      endpoints: endpoints
        .slice(0, this.#scenario.endpoints)
        .map(url => (this.#scenario.omitsScheme === true ? url.replace("http://", "") : url)),
      ...(prefers === undefined ? {} : { preferredEndpoints: [preferable[prefers - 1]] }),
      ...options,
      ...(token === undefined ? {} : { tokenFile: this.#tokenFile }),
    });
    for (const [at, step] of steps.entries()) {
      this.#patienceMs = patience?.(step) ?? PATIENCE_MS;
      try {
        await this.#kindOf(step)(step);
        this.#cluster.rules.check();
      } catch (error) {
        throw new StepFailure(at, step, error);
      }
    }
  }

  #kindOf(step: Fields): (step: Fields) => Promise<void> | void {
    const kind = Object.keys(step)[0] ?? "";
    const play = this.#kinds[kind];
    if (play === undefined) throw new Error(`unknown step type "${kind}"`);
    return play;
  }

  get #stage(): Stage {
    const until: Stage["until"] = (what, find) => this.#until(what, find);
    return { cluster: this.#cluster, driver: this.#driver, prefix: this.#prefix, until };
  }

  get #tokenFile(): string {
    return join(this.#directory, "token");
  }

  #writeToken(token: string): void {
    writeFileSync(this.#tokenFile, `${token}\n`);
  }

  async #until<T>(what: string, find: () => T | undefined | false): Promise<T> {
    const endMs = performance.now() + this.#patienceMs;
    for (;;) {
      this.#cluster.rules.check();
      const found = find();
      if (found !== undefined && found !== false) return found;
      if (performance.now() > endMs) throw new Error(`timed out waiting for ${what}`);
      await pause(LOOK_EVERY_MS);
    }
  }

  #call({ call, repeat, ...command }: Fields): void {
    const error = command.error?.toString().repeat(Number(repeat ?? 1));
    const of = command.of === undefined ? {} : { of: `${this.#prefix}${command.of}` };
    this.#driver.send({
      ...command,
      ...of,
      error,
      as: `${this.#prefix}${call}`,
      client: this.#prefix,
    });
  }

  async #request(step: Fields): Promise<void> {
    const { request, op, params, json, atMost, atLeast, again, anew, differs, same } = step;
    const former = this.#requests.get(String(again ?? anew));
    const found = await this.#until(`a request ${op}`, () =>
      this.#cluster.pending.find(one => !one.isTaken && [op].flat().includes(one.op)),
    );
    found.isTaken = true;
    this.#requests.set(String(request), found);
    for (const [name, value] of Object.entries((params ?? {}) as Fields))
      expectEqual(`params.${name}`, asText(found.params[name]), value);
    for (const [name, values] of Object.entries((step.not ?? {}) as Record<string, unknown[]>))
      if (values.includes(found.params[name]))
        throw new Error(`params.${name} is ${found.params[name]}`);
    for (const [name, value] of Object.entries((json ?? {}) as Fields))
      expectEqual(`params.${name}`, JSON.parse(String(found.params[name])), value);
    for (const name of Object.keys({ ...(atMost as Fields), ...(atLeast as Fields) })) {
      const value = Number(found.params[name] ?? 0);
      const bound = (limits: unknown): number => Number((limits as Fields)?.[name] ?? value);
      if (!(bound(atLeast) <= value && value <= bound(atMost)))
        throw new Error(`params.${name} is ${found.params[name]}`);
    }
    this.#checkContents(step, found);
    if (
      step.since !== undefined &&
      found.atMs > this.#named(step.since).atMs + Number(step.withinMs)
    )
      throw new Error(`the request arrived more than ${step.withinMs} ms after ${step.since}`);
    if (former === undefined) return;
    if (same !== undefined)
      expectEqual(`params.${same}`, found.params[String(same)], former.params[String(same)]);
    if (differs !== undefined && found.params[String(differs)] === former.params[String(differs)])
      throw new Error(`the request has the same ${differs} as before`);
    if (again !== undefined) expectEqual("the request id", found.id, former.id);
    else if (found.id === former.id) throw new Error(`the request reuses the id ${found.id}`);
  }

  #checkContents({ contains = {}, absent = [], after }: Fields, found: Pending): void {
    for (const [name, part] of Object.entries(contains as Fields))
      if (!String(asText(found.params[name])).includes(String(part)))
        throw new Error(`params.${name} does not contain "${part}"`);
    for (const name of absent as string[])
      expectEqual(`params.${name}`, found.params[name], undefined);
    const { pending } = this.#cluster;
    if (after !== undefined && pending.indexOf(found) < pending.indexOf(this.#named(after)))
      throw new Error(`the request arrived before ${after}`);
  }

  #named(name: unknown): Pending {
    const found = this.#requests.get(String(name));
    if (found === undefined) throw new Error(`no request is named ${name}`);
    return found;
  }

  /**
   * Sends the response of a healthy cluster, with the fields in `adding`, unless the step specifies
   * `ok` or `error`.
   */
  #answer(step: Fields): void {
    const { answer, ok, error, details, token, items } = step;
    const request = this.#named(answer);
    const adding = {
      ...(step.adding as Fields),
      ...(step.deleted === undefined
        ? {}
        : { deleted: { ...NOTHING, ...(step.deleted as Fields) } }),
      ...deadlineFields(step, request, this.#cluster),
    };
    const { id, connection } = request;
    if (items !== undefined)
      this.#cluster.answer(request, { items: (items as Fields[]).flatMap(itemsOf), ...adding });
    else if (error === undefined && ok === undefined) this.#cluster.answer(request, adding, token);
    else if (error === undefined) connection.send({ id, ok });
    else connection.send({ id, error: wireError(String(error), details as Fields) });
  }

  #event({ event, grant, stream, ...fields }: Fields): void {
    const { lease, key, name, token } = grant === undefined ? {} : this.#grant(grant);
    const named = event === "leaseEnded" ? { lease } : { lease, key, name, token };
    const id = stream === undefined ? {} : { id: this.#named(stream).id };
    this.#cluster.connection?.send({ event, ...named, ...id, ...fields });
  }

  /** Returns the grant or item with a token, or the first one that a call received. */
  #grant(call: unknown): Fields {
    const told = this.#told(String(call)).find(one => "ok" in one || "token" in one);
    const grant = this.#cluster.grants.get(
      typeof call === "number" ? call : (told?.token ?? (told?.ok as Fields | undefined)?.token),
    );
    if (grant === undefined) throw new Error(`${call} received no grant`);
    return grant;
  }

  #told(of: string): readonly Told[] {
    return this.#driver.told(`${this.#prefix}${of}`);
  }

  async #result({ result, ok, error, orError, outcome, mentions }: Fields): Promise<void> {
    const told = await this.#until(`the result of ${result}`, () =>
      this.#told(String(result)).find(one => "ok" in one || "error" in one),
    );
    if (orError !== undefined && (told.error as Fields | undefined)?.code === orError) return;
    if (error === undefined && outcome === undefined) {
      if (!("ok" in told)) throw new Error(`the call failed: ${JSON.stringify(told.error)}`);
      for (const [name, value] of Object.entries((ok ?? {}) as Fields))
        expectEqual(name, (told.ok as Fields)[name], value);
      return;
    }
    const failure = told.error as Fields | undefined;
    if (failure === undefined)
      throw new Error(`the call succeeded unexpectedly: ${JSON.stringify(told.ok)}`);
    if (error !== undefined) expectEqual("the error code", failure.code, error);
    if (outcome !== undefined) expectEqual("the outcome", failure.outcome, outcome);
    for (const part of [mentions ?? []].flat())
      if (!String(failure.message).includes(String(part)))
        throw new Error(`the message does not mention "${part}": ${failure.message}`);
  }

  /**
   * Waits for an event. `withinTtl` and `notWithin` bound its time since the last lease renewal.
   */
  async #expectTold(step: Fields): Promise<void> {
    const { told, withinTtl, notWithin, orFails, ...fields } = step;
    const found = await this.#until(`${told} to report "${fields.event}"`, () =>
      this.#told(String(told)).find(
        one => matches(one, fields) || (orFails === true && "error" in one),
      ),
    );
    const sinceMs = found.atMs - this.#cluster.renewedAtMs;
    if (withinTtl !== undefined && sinceMs > Number(withinTtl))
      throw new Error(`the event arrived ${Math.round(sinceMs)} ms after the last renewal`);
    if (notWithin !== undefined && sinceMs < Number(notWithin))
      throw new Error(`the event arrived only ${Math.round(sinceMs)} ms after the last renewal`);
  }

  /** Asserts that no request for an operation, or no report about a call, arrives for a while. */
  async #expectNothing({ untold, forMs, beyond = 0, ...fields }: Fields): Promise<void> {
    const endMs = performance.now() + Number(forMs ?? 300);
    const name = String(untold);
    while (performance.now() < endMs) {
      const request = this.#cluster.pending.find(one => !one.isTaken && one.op === name);
      const reports = this.#told(name).filter(one => matches(one, fields));
      if (request !== undefined || reports.length > Number(beyond))
        throw new Error(`unexpected ${name}`);
      await pause(LOOK_EVERY_MS);
    }
  }

  async #hello({ hello, leases, client, token, renews }: Fields): Promise<void> {
    const { hellos } = this.#cluster;
    const found = await this.#until(`hello ${hello}`, () =>
      hello === "current" ? this.#cluster.connection : hellos[Number(hello) - 1],
    );
    const { hello: fields } = found;
    if (leases !== undefined)
      expectEqual("leases", ((fields.leases ?? []) as unknown[]).length, leases);
    if (client !== undefined)
      expectEqual("client", fields.client, hellos[Number(client) - 1]?.hello.client);
    if (token !== undefined) expectEqual("token", fields.token, token);
    if (renews === true && !found.renewsAtOnce)
      throw new Error("the frame of the hello contains no keep-alive");
  }

  async #admit({ admit, afterMs }: Fields): Promise<void> {
    const at = Number(admit) - 1;
    const stalled = await this.#until("a stalled handshake", () => this.#cluster.stalled[at]);
    await pause(Math.max(stalled.atMs + Number(afterMs) - performance.now(), 0));
    if (stalled.isAbandoned) throw new Error("the client has abandoned the handshake");
    stalled.admit();
  }

  /** The period starts at an event in the past, so a slow machine can only lower the count. */
  async #dials({ dials, since, withinMs }: Fields): Promise<void> {
    const fromMs = since === undefined ? this.#cutAtMs : this.#named(since).atMs;
    const toMs = fromMs + Number(withinMs);
    await this.#until("the time to pass", () => performance.now() > toMs);
    const count = this.#cluster.dialledAtMs.filter(ms => fromMs <= ms && ms <= toMs).length;
    if (count > Number(dials)) throw new Error(`the client dialled ${count} times`);
  }

  async #cancelled({ cancelled }: Fields): Promise<void> {
    const { id } = this.#named(cancelled);
    await this.#until(`request ${id} to be cancelled`, () => this.#cluster.cancelled.has(id));
  }
}

/** Returns whether `found` contains all of `fields`. */
export const matches = (found: Fields, fields: Fields): boolean =>
  Object.entries(fields).every(([name, value]) => isDeepStrictEqual(found[name], value));

/** A MessagePack client may send text as a binary value. */
function asText(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (Array.isArray(value)) return value.map(asText);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, asText(one)]));
}

/** `times` repeats an item with consecutive tokens. */
const itemsOf = ({ times = 1, ...item }: Fields): Fields[] =>
  Array.from({ length: Number(times) }, (_, at) => {
    const token = Number(item.token) + at;
    return { id: token, attempt: 1, value: "1", ageMs: 0, ...item, token };
  });

function expectEqual(what: string, found: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(found, expected))
    throw new Error(`${what} is ${JSON.stringify(found)}, not ${JSON.stringify(expected)}`);
}
