/** Plays a scenario: a list of steps against scripted nodes. README.md describes the steps. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Driver, Told } from "./driver.js";
import type { Fields } from "./healthy-answer.js";
import { type Pending, ScriptedCluster, wireError } from "./scripted-node.js";

export interface Scenario {
  readonly name: string;
  readonly why: string;
  readonly nodes?: number;
  readonly client?: Fields;
  readonly hold?: readonly string[];
  readonly steps: readonly Fields[];
}

/** The timeout for each step, which is generous because the machine may be busy. */
const PATIENCE_MS = 30_000;
const LOOK_EVERY_MS = 10;

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

export class Player {
  readonly #scenario: Scenario;
  readonly #driver: Driver;
  readonly #prefix: string;
  readonly #cluster: ScriptedCluster;
  readonly #requests = new Map<string, Pending>();
  readonly #directory = mkdtempSync(join(tmpdir(), "holdfast-conformance-"));
  readonly #kinds: Readonly<Record<string, (step: Fields) => Promise<void> | void>> = {
    call: step => this.#call(step),
    request: step => this.#request(step),
    answer: step => this.#answer(step),
    event: step => this.#event(step),
    result: step => this.#result(step),
    told: step => this.#expectTold(step),
    untold: step => this.#expectNothing(step),
    hold: ({ hold }) => void this.#cluster.held.add(String(hold)),
    serve: ({ serve }) => void this.#cluster.held.delete(String(serve)),
    cut: () => this.#cluster.connection?.cut(),
    stop: () => this.#cluster.connection?.stop(),
    silence: () => {
      const node = this.#cluster.connection?.node;
      if (node !== undefined) node.isSilent = true;
    },
    hello: step => this.#hello(step),
    end: ({ end, reason }) => this.#endLease(String(end), String(reason)),
    refuse: ({ refuse }) => void this.#cluster.refusedTokens.add(String(refuse)),
    token: ({ token }) => this.#writeToken(String(token)),
    cancelled: step => this.#cancelled(step),
    cluster: ({ cluster }) => {
      this.#cluster.welcome = { clusterId: cluster };
    },
    pause: ({ pause: ms }) => pause(Number(ms)),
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
  static async play(scenario: Scenario, driver: Driver, prefix: string): Promise<void> {
    const cluster = await ScriptedCluster.start(scenario.nodes ?? 1);
    const player = new Player(scenario, driver, prefix, cluster);
    try {
      await player.#play();
    } finally {
      driver.send({ do: "close", as: `${prefix}close`, client: prefix });
      await cluster.close();
      rmSync(player.#directory, { recursive: true, force: true });
    }
  }

  async #play(): Promise<void> {
    const { client = {}, hold = [], steps } = this.#scenario;
    for (const op of hold) this.#cluster.held.add(op);
    const { token, ...options } = client as { readonly token?: string };
    if (token !== undefined) this.#writeToken(token);
    this.#driver.send({
      do: "connect",
      as: this.#prefix,
      endpoints: this.#cluster.endpoints,
      ...options,
      ...(token === undefined ? {} : { tokenFile: this.#tokenFile }),
    });
    for (const [at, step] of steps.entries()) {
      const kind = Object.keys(step)[0] ?? "";
      const play = this.#kinds[kind];
      if (play === undefined) throw new Error(`step ${at + 1}: unknown step type "${kind}"`);
      try {
        await play(step);
      } catch (error) {
        throw new Error(`step ${at + 1}, ${JSON.stringify(step)}: ${(error as Error).message}`);
      }
    }
  }

  get #tokenFile(): string {
    return join(this.#directory, "token");
  }

  #writeToken(token: string): void {
    writeFileSync(this.#tokenFile, `${token}\n`);
  }

  async #until<T>(what: string, find: () => T | undefined | false): Promise<T> {
    const endMs = performance.now() + PATIENCE_MS;
    for (;;) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      if (performance.now() > endMs) throw new Error(`timed out waiting for ${what}`);
      await pause(LOOK_EVERY_MS);
    }
  }

  #call({ call, ...command }: Fields): void {
    const of = command.of === undefined ? {} : { of: `${this.#prefix}${command.of}` };
    this.#driver.send({ ...command, ...of, as: `${this.#prefix}${call}`, client: this.#prefix });
  }

  async #request(step: Fields): Promise<void> {
    const { request, op, params, atMost, again, anew, differs, same } = step;
    const former = this.#requests.get(String(again ?? anew));
    const found = await this.#until(`a request ${op}`, () =>
      this.#cluster.pending.find(one => !one.isTaken && one.op === op),
    );
    found.isTaken = true;
    this.#requests.set(String(request), found);
    for (const [name, value] of Object.entries((params ?? {}) as Fields))
      expectEqual(`params.${name}`, found.params[name], value);
    for (const [name, most] of Object.entries((atMost ?? {}) as Fields))
      if (!(Number(found.params[name]) <= Number(most)))
        throw new Error(`params.${name} is ${found.params[name]}`);
    if (former === undefined) return;
    if (same !== undefined)
      expectEqual(`params.${same}`, found.params[String(same)], former.params[String(same)]);
    if (differs !== undefined && found.params[String(differs)] === former.params[String(differs)])
      throw new Error(`the request has the same ${differs} as before`);
    if (again !== undefined) expectEqual("the request id", found.id, former.id);
    else if (found.id === former.id) throw new Error(`the request reuses the id ${found.id}`);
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
  #answer({ answer, ok, error, details, adding }: Fields): void {
    const request = this.#named(answer);
    const { id, connection } = request;
    if (error === undefined && ok === undefined) this.#cluster.answer(request, adding as Fields);
    else if (error === undefined) connection.send({ id, ok });
    else connection.send({ id, error: wireError(String(error), details as Fields) });
  }

  #event({ event, grant, stream, ...fields }: Fields): void {
    const { lease, key, name, token } = grant === undefined ? {} : this.#grant(grant);
    const named = grant === undefined ? {} : { lease, key, name, token };
    const id = stream === undefined ? {} : { id: this.#named(stream).id };
    this.#cluster.connection?.send({ event, ...named, ...id, ...fields });
  }

  /** Returns the grant that `call` received, or the first run that a worker started. */
  #grant(call: unknown): Fields {
    const told = this.#told(String(call)).find(one => "ok" in one || "token" in one);
    const grant = this.#cluster.grants.get(told?.token ?? (told?.ok as Fields | undefined)?.token);
    if (grant === undefined) throw new Error(`${call} received no grant`);
    return grant;
  }

  #told(of: string): readonly Told[] {
    return this.#driver.told(`${this.#prefix}${of}`);
  }

  async #result({ result, ok, error, outcome }: Fields): Promise<void> {
    const told = await this.#until(`the result of ${result}`, () =>
      this.#told(String(result)).find(one => "ok" in one || "error" in one),
    );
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
  }

  /**
   * Waits for an event. `withinTtl` and `notWithin` bound its time since the last lease renewal.
   */
  async #expectTold({ told, event, withinTtl, notWithin, ...fields }: Fields): Promise<void> {
    const found = await this.#until(`${told} to report "${event}"`, () =>
      this.#told(String(told)).find(
        one =>
          one.event === event &&
          Object.entries(fields).every(([name, value]) => isDeepStrictEqual(one[name], value)),
      ),
    );
    const sinceMs = found.atMs - this.#cluster.renewedAtMs;
    if (withinTtl !== undefined && sinceMs > Number(withinTtl))
      throw new Error(`the event arrived ${Math.round(sinceMs)} ms after the last renewal`);
    if (notWithin !== undefined && sinceMs < Number(notWithin))
      throw new Error(`the event arrived only ${Math.round(sinceMs)} ms after the last renewal`);
  }

  /** Asserts that no request for an operation, or no report about a call, arrives for a while. */
  async #expectNothing({ untold, forMs }: Fields): Promise<void> {
    const endMs = performance.now() + Number(forMs ?? 300);
    const name = String(untold);
    while (performance.now() < endMs) {
      const request = this.#cluster.pending.find(one => !one.isTaken && one.op === name);
      if (request !== undefined || this.#told(name).length > 0)
        throw new Error(`unexpected ${name}`);
      await pause(LOOK_EVERY_MS);
    }
  }

  async #hello({ hello, leases, client, token, node }: Fields): Promise<void> {
    const count = Number(hello);
    const found = await this.#until(`hello ${count}`, () => this.#cluster.hellos[count - 1]);
    const { hello: fields } = found;
    if (leases !== undefined)
      expectEqual("leases", ((fields.leases ?? []) as unknown[]).length, leases);
    if (client !== undefined)
      expectEqual("client", fields.client, this.#cluster.hellos[Number(client) - 1]?.hello.client);
    if (token !== undefined) expectEqual("token", fields.token, token);
    if (node !== undefined) expectEqual("node", found.node.id, String(node));
  }

  #endLease(grant: string, reason: string): void {
    this.#cluster.endedLeases.set(String(this.#grant(grant).lease), reason);
  }

  async #cancelled({ cancelled }: Fields): Promise<void> {
    const { id } = this.#named(cancelled);
    await this.#until(`request ${id} to be cancelled`, () => this.#cluster.cancelled.has(id));
  }
}

function expectEqual(what: string, found: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(found, expected))
    throw new Error(`${what} is ${JSON.stringify(found)}, not ${JSON.stringify(expected)}`);
}
