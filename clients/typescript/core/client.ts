/** The client, which creates its components and wires them together. */

import {
  DEFAULT_ENDPOINTS,
  NO_CLUSTER_ID,
  type OperationName,
  type WireParamsOf,
  type WireResultOf,
} from "holdfast-protocol";
import {
  CALL_OPTIONS,
  checkLabels,
  checkOptions,
  checkText,
  invalid,
  unknownOption,
} from "./arguments.js";
import { bound, boundSource } from "./base/scope.js";
import { clearNamespace } from "./clear-namespace.js";
import { ClusterImpl } from "./cluster/cluster.js";
import type { Cluster, Leases } from "./cluster/cluster-types.js";
import { LeasesImpl } from "./cluster/leases.js";
import { parseDiscover } from "./connection/address-rules.js";
import {
  connectArguments,
  type Endpoints,
  namespaceIn,
  preferredAmong,
  shownToken,
  warnOfPlainText,
  webSocketUrls,
} from "./connection/connect-arguments.js";
import { Discovery } from "./connection/discovery.js";
import { Link, type Welcome } from "./connection/link.js";
import type { LinkOwner } from "./connection/link-types.js";
import { Placement } from "./connection/placement.js";
import type { Renewal } from "./connection/renewal.js";
import { Service } from "./connection/service.js";
import { CLIENT_CONTEXT, ClientContext, isTimeLimit } from "./context.js";
import type { HoldfastError } from "./errors.js";
import { Hook } from "./hook/hook.js";
import { listJobs } from "./job/job-control.js";
import type { JobInfo, Schedule, ScheduleOptions } from "./job/job-types.js";
import { KvImpl } from "./kv/kv.js";
import type { Kv, Registry } from "./kv/kv-types.js";
import { RegistryImpl } from "./kv/registry.js";
import { parseLockSummary } from "./lock/lock.js";
import type {
  Election,
  Lock,
  LockOptions,
  LockSummary,
  SemaphoreOptions,
} from "./lock/lock-types.js";
import { ClientLog, withLogger } from "./log.js";
import type { Partitions, PartitionsOptions } from "./partition/partition-types.js";
import { PartitionsImpl } from "./partition/partitions.js";
import type { Platform } from "./platform.js";
import { type Page, pageOf } from "./protocol/parse.js";
import { QueueImpl, SequenceImpl } from "./queue/queue.js";
import type { Queue, QueueCodec, Sequence } from "./queue/queue-types.js";
import { Call, genericPolicy } from "./request/call.js";
import { noLocalNode, rejectedByAll } from "./request/failures.js";
import type { Params } from "./request/params.js";
import { Requests } from "./request/requests.js";
import { closeLeases } from "./session/close-leases.js";
import { LeaseKeepAlive } from "./session/keepalive.js";
import { closedError, leaseTimes, SessionImpl } from "./session/session.js";
import type {
  CallOptions,
  ClearOptions,
  Client,
  ClientState,
  ConnectOptions,
  NamespaceCounts,
  Session,
} from "./types.js";

const DEFAULT_TTL_MS = 15_000;
const DEFAULT_TIMEOUT_MS = 10_000;
const PAGE_SIZE = 1000;
/** How long to wait for a local node that was started at the same time as the client. */
const STARTING_MS = 1000;

const CONNECT_OPTIONS = new Set([
  "ttlMs",
  "marginMs",
  "timeoutMs",
  "token",
  "user",
  "password",
  "owner",
  "labels",
  "discover",
  "preferredEndpoints",
  "finishOnClose",
  "abortOnFailure",
  "logger",
  "quiet",
  "intercept",
]);
const LOCKS_OPTIONS = new Set(["prefix", "owner", "signal"]);
const SESSION_OPTIONS = new Set(["ttlMs", "marginMs"]);

/**
 * Creates a client on `platform`. The client connects on the first call. Throws `INVALID_PARAMETER`
 * for invalid options.
 */
export function connectOver(
  platform: Platform,
  first?: Endpoints | ConnectOptions,
  second?: ConnectOptions,
): Client {
  const { endpoints, options = {} } = connectArguments(first, second);
  const urls = webSocketUrls(endpoints ?? DEFAULT_ENDPOINTS, platform.hasTlsOptions);
  checkOptions(options, CONNECT_OPTIONS);
  return new ClientImpl(
    withLogger(platform, options.logger),
    urls,
    options,
    endpoints === undefined,
  );
}

class ClientImpl implements Client {
  readonly namespace: string;
  readonly kv: Kv;
  readonly leases: Leases;
  readonly cluster: Cluster;
  readonly #context: ClientContext;
  readonly #link: Link;
  readonly #requests: Requests;
  readonly #keepAlive: LeaseKeepAlive;
  readonly #service: Service;
  readonly #placement: Placement;
  readonly #discovery: Discovery | null;
  readonly #session: SessionImpl;
  readonly #ttlMs: number;
  readonly #marginMs: number | undefined;
  readonly #usesDefaultEndpoints: boolean;
  readonly #hasCredentials: boolean;
  #clusterId: string | null = null;
  #closing: Promise<void> | null = null;

  /** `usesDefaultEndpoints` is true if the caller gave no endpoints. */
  constructor(
    platform: Platform,
    urls: readonly string[],
    options: ConnectOptions,
    usesDefaultEndpoints: boolean,
  ) {
    const { ttlMs = DEFAULT_TTL_MS, timeoutMs = DEFAULT_TIMEOUT_MS, marginMs } = options;
    const token = boundSource(platform, shownToken(options));
    if (!isTimeLimit(timeoutMs)) throw invalid("timeoutMs", "a number greater than 0");
    checkMetadata(options);
    if (token !== undefined && !usesDefaultEndpoints) warnOfPlainText(platform, urls);
    this.namespace = namespaceIn(urls[0] ?? "");
    this.#usesDefaultEndpoints = usesDefaultEndpoints;
    this.#hasCredentials = token !== undefined;
    const times = leaseTimes(ttlMs, marginMs);
    this.#ttlMs = ttlMs;
    this.#marginMs = marginMs;
    this.#service = new Service(platform);
    this.#discovery = this.#discoveryFor(platform, urls, options.discover, token !== undefined);
    const book = this.#discovery?.book;
    const linkOptions = {
      ...(book === undefined ? { urls } : { urls: book.urls, book }),
      preferred: preferredAmong(urls, options.preferredEndpoints, platform.hasTlsOptions),
      ...(token === undefined ? {} : { token }),
      hasPassword: options.user !== undefined,
    };
    this.#link = new Link(platform, linkOptions, this.#linkOwner());
    this.#requests = new Requests(platform, this.#link, {
      onService: isServing => this.#service.onService(isServing),
      onServed: call => this.#placement.served(call),
      onMembersChanged: () => this.#discovery?.listSoon(),
    });
    this.#placement = new Placement(platform, this.#link, this.#requests, linkOptions.urls);
    this.#keepAlive = new LeaseKeepAlive(platform, this.#requests, this.#link.policy);
    // A running lookup delays the process's exit, so a short program makes none in advance.
    this.#keepAlive.onLongRunning = () =>
      this.#link.prepare(() => this.#closing === null && this.#keepAlive.size > 0);
    this.#requests.onLost = event => this.#keepAlive.onEvent(event);
    this.#service.attach(this.#link, this.#requests);
    const { owner = platform.owner?.(), labels } = options;
    const metadata = {
      ...(owner === undefined ? {} : { owner }),
      ...(labels === undefined ? {} : { labels }),
    };
    const log = new ClientLog(platform, options.quiet === true);
    this.#service.onState(state => {
      if (state === "ready" && !this.#link.isInDoubt) log.connected();
    });
    const context = new ClientContext(
      platform,
      this.#requests,
      this.#keepAlive,
      timeoutMs,
      metadata,
      log,
      options.intercept === undefined ? null : new Hook(platform, log, options.intercept),
    );
    context.finishesOnClose = options.finishOnClose === true;
    context.abortsOnFailure = options.abortOnFailure !== false;
    this.#context = context;
    // A getter could not read the private field through a program's proxy of the client.
    // A proxy that also wraps the values of properties needs the property to be configurable.
    Object.defineProperty(this, CLIENT_CONTEXT, { value: context, configurable: true });
    this.#session = new SessionImpl(context, times, true);
    this.kv = new KvImpl(context, session => {
      if (session === this) return this.#session;
      return session instanceof SessionImpl && session.belongsTo(context) ? session : null;
    });
    this.leases = new LeasesImpl(context);
    this.cluster = new ClusterImpl(context, () => this.#placement.toLeader());
  }

  lock(name: string | readonly string[], options?: LockOptions): Lock {
    return this.#session.lock(name, options);
  }

  semaphore(name: string, options: SemaphoreOptions): Lock {
    return this.#session.semaphore(name, options);
  }

  schedule(job: string, options?: ScheduleOptions): Schedule {
    return this.#session.schedule(job, options);
  }

  jobs(options?: Parameters<Client["jobs"]>[0]): AsyncIterable<JobInfo> {
    return listJobs(this.#context, options);
  }

  queue<T = unknown>(name: string, options?: { readonly codec?: QueueCodec<T> }): Queue<T> {
    return new QueueImpl(this.#context, this.#session, name, options);
  }

  sequence(name: string): Sequence {
    return new SequenceImpl(this.#context, name);
  }

  partitions(name: string, options: PartitionsOptions): Partitions {
    const times = leaseTimes(this.#ttlMs, this.#marginMs);
    return new PartitionsImpl(this.#context, times, name, options);
  }

  registry<T>(name: string): Registry<T> {
    const times = leaseTimes(this.#ttlMs, this.#marginMs);
    return new RegistryImpl<T>(this.#context, this.kv, name, times);
  }

  election(name: string): Election {
    return this.#session.election(name);
  }

  get signal(): AbortSignal {
    return this.#session.signal;
  }

  get sessionId(): string {
    return this.#session.sessionId;
  }

  get remainingMs(): number {
    return this.#session.remainingMs;
  }

  session(options: { readonly ttlMs?: number; readonly marginMs?: number } = {}): Session {
    checkOptions(options, SESSION_OPTIONS);
    const { ttlMs = this.#ttlMs, marginMs = this.#marginMs } = options;
    return new SessionImpl(this.#context, leaseTimes(ttlMs, marginMs), false);
  }

  async *locks(
    options: {
      readonly prefix?: string;
      readonly owner?: string;
      readonly signal?: AbortSignal;
    } = {},
  ): AsyncGenerator<LockSummary, void, undefined> {
    checkOptions(options, LOCKS_OPTIONS);
    const { prefix, owner, signal } = options;
    const page = {
      limit: PAGE_SIZE,
      ...(prefix === undefined || prefix.length === 0 ? {} : { prefix }),
      ...(owner === undefined ? {} : { owner }),
    };
    const callOptions = signal === undefined ? {} : { signal };
    let cursor: { readonly after?: unknown } = {};
    for (;;) {
      const params = { ...page, ...cursor };
      const { items, ok }: Page<Listed> = await this.#context.request(
        "lock.list",
        params,
        callOptions,
        locksOf,
      );
      for (const { info } of items) yield info;
      const last = ok.next ?? items.at(-1)?.wireName;
      if (ok.more !== true || last === undefined) return;
      cursor = { after: last };
    }
  }

  clearNamespace(options?: ClearOptions): Promise<NamespaceCounts> {
    return clearNamespace(this.#context, options);
  }

  get state(): ClientState {
    return this.#service.state;
  }

  get connectionFailure(): string {
    return this.#link.lastFailure;
  }

  onState(listener: (state: ClientState) => void): () => void {
    return this.#service.onState(bound(this.#context.platform, listener));
  }

  async ready(options?: CallOptions): Promise<void> {
    checkOptions(options, CALL_OPTIONS);
    // A node welcomes a client even if its credentials are wrong, so only a request can check them.
    for (let mustAsk = this.#hasCredentials; mustAsk || this.state !== "ready"; mustAsk = false) {
      // `election.leader` is the smallest request that needs a quorum.
      const params = { name: "holdfast/ready" };
      const response = this.#context.request("election.leader", params, options, () => undefined);
      const isQuorumShown = (error: unknown): boolean => showsQuorum(error, this.#hasCredentials);
      if (await response.then(() => false, isQuorumShown)) return;
    }
  }

  call<Name extends OperationName>(
    operation: Name,
    params: WireParamsOf<Name>,
    options?: CallOptions,
  ): Promise<WireResultOf<Name>> {
    const error = unknownOption(options, CALL_OPTIONS);
    if (error !== null) return Promise.reject(error);
    const wire = { ...params } as Params;
    const call = new Call<OperationName>(operation, wire, ok => ok, genericPolicy(operation, wire));
    return this.#context.run(call, options) as Promise<WireResultOf<Name>>;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const leases = this.#keepAlive.ids().flatMap(id => this.#keepAlive.find(id) ?? []);
    const closed = closedError("client");
    this.#context.closing = closed;
    const revoked = closeLeases(this.#context, leases, "the client was closed", closed);
    // Streams are silenced second, so that a function's signal can still end its streams.
    this.#requests.closing();
    const hooksDone = [...this.#context.closeHooks].map(close => close());
    // Wait before closing the connection, because the last releases may still have to be sent.
    await Promise.all([this.#session.close(), ...hooksDone, revoked]);
    this.#context.runDeferredRejections();
    this.#context.functions.stop();
    this.#keepAlive.stop();
    this.#discovery?.disconnected();
    this.#requests.close(closed);
    this.#link.close();
    this.#service.close();
  }

  #discoveryFor(
    platform: Platform,
    configured: readonly string[],
    option: unknown,
    hasSecret: boolean,
  ): Discovery | null {
    const patterns = parseDiscover(option);
    if (patterns === null) return null;
    const rules = { configured, patterns, hasSecret };
    return new Discovery(platform, rules, {
      requests: () => this.#requests,
      at: () => this.#link.at,
      onNoQuorum: () => this.#service.onService(false),
      onNewHome: () => this.#placement.connected(),
    });
  }

  #linkOwner(): LinkOwner {
    return {
      isNeeded: () =>
        this.#requests.isBusy || this.#keepAlive.size > 0 || this.#discovery?.isActive === true,
      leases: () => this.#keepAlive.ids(),
      leaseLeftMs: () => this.#keepAlive.leftMs,
      shortestTtlMs: () => this.#keepAlive.shortestTtlMs,
      isBusy: () => this.#requests.isBusy,
      bytesAhead: () => this.#requests.bytesAhead,
      keepAlive: () => this.#keepAlive.forHello(),
      onState: state => {
        if (state === "ready") this.#context.log.connected();
        this.#service.setState(state);
      },
      nextRequestId: () => this.#requests.nextId(),
      isDrained: () => this.#requests.isDrained,
      onMoveCancelled: () => this.#requests.flush(),
      onOpen: (welcome, renewal) => this.#connected(welcome, renewal),
      onMessages: messages => this.#requests.receive(messages),
      onDown: isMove => this.#disconnected(isMove),
      onUnreachable: (forMs, refusal) => this.#unreachable(forMs, refusal),
    };
  }

  #connected(welcome: Welcome, renewal: Renewal | null): void {
    const formerId = this.#clusterId ?? NO_CLUSTER_ID;
    // A node that does not know its cluster's ID yet greets only operators' tools.
    const clusterId = welcome.clusterId === NO_CLUSTER_ID ? formerId : welcome.clusterId;
    if (formerId !== NO_CLUSTER_ID && formerId !== clusterId) {
      this.#context.log.otherCluster(clusterId, formerId);
      this.#requests.markOutcomesUnknown();
    }
    this.#clusterId = clusterId;
    this.#service.connected(welcome);
    this.#placement.connected();
    this.#requests.connected(welcome.leader !== undefined);
    this.#keepAlive.connected(welcome, renewal);
    if (this.#link.isOpen) this.#discovery?.connected(clusterId);
  }

  /** Called when no endpoint has been reachable for `forMs`. */
  #unreachable(forMs: number, refusal: HoldfastError | null): void {
    const { lastFailure } = this.#link;
    this.#context.log.unreachable(forMs, lastFailure);
    const wasConnected = this.#clusterId !== null;
    if (refusal !== null && this.#requests.mayGetToken(refusal)) return;
    // Endpoints that have worked are not wrong. A proxy may answer 404 while it has no route.
    if (refusal !== null && (!wasConnected || refusal.code === "NOT_AUTHENTICATED")) {
      const error = rejectedByAll(refusal, lastFailure);
      this.#requests.unreachable(error, Number.POSITIVE_INFINITY);
      if (!wasConnected) this.#requests.endStreams(error);
    } else if (
      this.#usesDefaultEndpoints &&
      !wasConnected &&
      forMs >= STARTING_MS &&
      !this.#link.isLoggingIn
    ) {
      this.#requests.unreachable(noLocalNode(lastFailure), DEFAULT_TIMEOUT_MS);
    }
  }

  #disconnected(isMove: boolean): void {
    this.#discovery?.disconnected();
    this.#requests.disconnected(isMove);
    if (!isMove) this.#service.disconnected();
  }
}

/**
 * Returns true for an error that shows a quorum and reveals no mistake, and rethrows any other
 * error. A client needs no permission to be ready, and one without credentials may log in later.
 */
function showsQuorum(error: unknown, hasCredentials: boolean): boolean {
  const { code } = error as HoldfastError;
  if (code === "PERMISSION_DENIED" || (code === "NOT_AUTHENTICATED" && !hasCredentials))
    return true;
  throw error;
}

/**
 * Validates `owner` and `labels` when the client is created. The node cannot report a mistake until
 * the client requests its first lease.
 */
function checkMetadata({ owner, labels }: ConnectOptions): void {
  if (owner !== undefined) checkText("owner", owner);
  if (labels !== undefined) checkLabels(labels);
}

interface Listed {
  readonly info: LockSummary;
  /** The name exactly as received, used as the cursor for the next page. */
  readonly wireName: unknown;
}
const locksOf = pageOf<Listed>("locks", one => ({
  info: parseLockSummary(one),
  wireName: one.name,
}));
