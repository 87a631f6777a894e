/** Operations on work queues, except waiting for an item (`claim.ts`). */

import { isLongListing, type ParamsOf, type ResultOf } from "holdfast-protocol";
import {
  type CommandResult,
  claimableItems,
  claimDeadline,
  countDedupeKeys,
  deadItemsOf,
  expectationOf,
  type HoldDeadline,
  itemById,
  lagSinceMs,
  listWorkQueues,
  listWorkQueuesWith,
  muteOf,
  NEED,
  type PushedItem,
  type PushedResult,
  tenantSettingsOf,
  viewPriorities,
  viewRate,
  viewWorkQueue,
  type WorkQueueView,
} from "../../../state/index.js";
import type { Failure, MeasuredQueue } from "../../coordinator/index.js";
import type { Workers } from "../../diagnosis/survey.js";
import {
  type Handler,
  type PendingCall,
  unexpectedResult,
  withState,
  writing,
} from "../../kernel/calls/call.js";
import { identityOf } from "../../kernel/calls/identity.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import { pageFor } from "../../kernel/calls/visibility.js";
import { type AnyCall, withSurvey } from "../../kernel/calls/with-survey.js";
import { clockDoubt } from "../../kernel/clock/doubt.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { seeing, seeingList } from "../../kernel/permissions/operation-permissions.js";
import type { Proposer, ProposingCall } from "../../kernel/proposals/proposal.js";
import { overloaded, unavailable } from "../../kernel/results/failure.js";
import { given } from "../../kernel/results/given.js";
import { blameFields } from "../../kernel/results/views.js";
import type { LeaseOutcomes, LeaseWaiter } from "../leases/lease-rpc.js";
import { notRenewed } from "../leases/operations.js";
import { DeadlineTiming } from "../waits/deadline-timing.js";
import { claimItems } from "./claim.js";
import { find, groups, items } from "./contents.js";
import { emptyQueues } from "./empty-queues.js";
import { recentWorkers } from "./recent-workers.js";
import { configureTenants, limitTenant, tenants } from "./tenants.js";

const DEFAULT_SHOWN = 1000;
/** A queue has about twenty fields, and a page is encoded without interruption. */
const MAX_LISTED_QUEUES = 4_000;
type WorkersByQueue = ReadonlyMap<string, Workers>;

export const push = writing<"queue.push">(
  (params, { core }) => ({ kind: "queue.push", ...pushOf(params), ...clockDoubt(core) }),
  (result, _call, params) =>
    result.kind === "pushed" ? pushResult(result, "items" in params) : null,
);

/** Also used for a push in a transaction. */
export const pushOf = (params: ParamsOf<"queue.push">) => ({
  name: params.name,
  items: ("items" in params ? params.items : [params]).map(withoutEmptyLabels),
});

/** Empty labels mean the same as no labels. */
function withoutEmptyLabels(item: PushedItem): PushedItem {
  if (item.labels === undefined || Object.keys(item.labels).length > 0) return item;
  const { labels: _, ...rest } = item;
  return rest;
}

/** `isList` means that a list was pushed, so the response contains a list too. */
export function pushResult(
  { ids, duplicates }: PushedResult,
  isList: boolean,
): ResultOf<"queue.push"> {
  const again = new Set(duplicates);
  const items = ids.map((id, i) => (again.has(i) ? { id, duplicate: true } : { id }));
  const [first] = items;
  return isList || first === undefined ? { items } : first;
}

export const ack = writing<"queue.ack">(
  ({ name, token, put: puts = [] }) => ({ kind: "queue.ack", name, token, puts }),
  result => (result.kind === "itemAcked" ? {} : null),
);

/**
 * Extends a claim. The log decides whether the claim is still valid, and the leader renews the
 * claim's lease.
 */
class Extension implements Proposer, LeaseWaiter {
  readonly #call: PendingCall<"queue.extend">;
  readonly #arrivedMs: number;
  readonly #timing: DeadlineTiming;
  #lease = "";
  #deadline: HoldDeadline | null = null;

  constructor(call: PendingCall<"queue.extend">) {
    this.#call = call;
    this.#arrivedMs = call.core.time.nowMs();
    this.#timing = new DeadlineTiming(call, this.#arrivedMs);
  }

  get call(): ProposingCall {
    return this.#call;
  }

  applied(result: CommandResult): void {
    if (result.kind === "refused") {
      this.#call.refuse(result);
      return;
    }
    if (result.kind !== "itemExtended") {
      this.#call.fail(unexpectedResult("queue.extend", result.kind));
      return;
    }
    this.#lease = result.lease;
    const { keepAlives, limits, machine } = this.#call.core;
    this.#deadline = claimDeadline(machine.state, this.#call.params.token);
    this.#timing.applied();
    this.#timing.whenFresh(this.#deadline, () => {
      if (!keepAlives.request([result.lease], this))
        this.#call.fail(overloaded("keep-alives", limits.maxPendingKeepAlives));
    });
  }

  failed(failure: Failure): void {
    this.#call.fail(failure);
  }

  replied(replies: LeaseOutcomes): void {
    const ttlMs = replies?.[0];
    if (ttlMs === undefined) {
      this.#call.fail(unavailable("the lease of the claim was not renewed", null));
    } else if (typeof ttlMs === "string") {
      this.#call.fail(notRenewed(this.#call.core, this.#lease, ttlMs));
    } else {
      this.#call.core.subscriptions.extended(this.#lease, this.#arrivedMs);
      this.#call.succeed({ ttlMs, remainingMs: ttlMs, ...this.#timing.field(this.#deadline) });
    }
  }
}

export const extend: Handler<"queue.extend"> = (call, params) => {
  const { core, context, connection } = call;
  const identity = identityOf(context, "queue.extend", params, connection.sessionLease);
  const command = { kind: "queue.extend", ...params } as const;
  const refused = core.propose(command, identity, new Extension(call), true);
  if (refused !== null) call.fail(refused);
};

export const nack = writing<"queue.nack">(
  params => ({ kind: "queue.nack", outcome: "retry", ...params }),
  result => {
    if (result.kind !== "itemNacked") return null;
    const { state, dueInMs } = result;
    return dueInMs === 0 ? { state } : { state, dueInMs };
  },
);

export const configure = writing<"queue.configure">(
  ({ name, by, why, ...settings }) => {
    const said = settings.paused === true ? { by, why } : {};
    return { kind: "queue.configure", name, settings, ...given(said) };
  },
  result => (result.kind === "queueConfigured" ? { settings: result.settings } : null),
);

export const requeue = writing<"queue.requeue">(
  ({ name, ids = [] }) => ({ kind: "queue.requeue", name, ids }),
  result => {
    if (result.kind !== "itemsChanged") return null;
    const { count: requeued, more, skipped } = result;
    return { requeued, more, ...given({ skipped }) };
  },
);

export const purge = writing<"queue.purge">(
  ({ name, ids = [], state, includeDelayed, group, tenant, beforeId = 0 }) => {
    if (state === "waiting") {
      const options = given({ includeDelayed: includeDelayed || undefined, group, tenant });
      return { kind: "queue.purgeWaiting", name, ids, beforeId, ...options };
    }
    const delayed = state === "delayed" ? { onlyDelayed: true } : {};
    return { kind: "queue.purge", name, ids, onlyDead: state === "dead", ...delayed };
  },
  result => {
    if (result.kind === "itemsChanged") return { purged: result.count, more: result.more };
    if (result.kind !== "waitingPurged") return null;
    const { count: purged, beforeId } = result;
    return beforeId === 0 ? { purged, more: false } : { purged, more: true, beforeId };
  },
);

const cancel = writing<"queue.cancel">(
  params => ({ kind: "queue.cancel", ...params }),
  result => {
    if (result.kind !== "itemCancelled") return null;
    const { outcome, id } = result;
    return id === 0 ? { outcome } : { outcome, id };
  },
);

export const dropQueueKeys = writing<"queue.dropkeys">(
  ({ name }) => ({ kind: "queue.dropKeys", name }),
  result => (result.kind === "keysDropped" ? { dropped: result.count, more: result.more } : null),
);

/**
 * Calls `answer` with the workers of each queue, or with null if the caller did not ask for
 * workers.
 */
function withWorkers(
  call: AnyCall,
  { workers }: { readonly workers?: boolean },
  answer: (workers: WorkersByQueue | null) => void,
): void {
  if (workers === true) withSurvey(call, survey => answer(survey.workers));
  else answer(null);
}

export const inspect: Handler<"queue.inspect"> = (call, params) =>
  withWorkers(call, params, workers => {
    const { core } = call;
    const read = (): void => {
      const queue = viewOf(core, viewWorkQueue(core.machine.state, params.name), workers);
      const recent = workers === null ? {} : recentView(core, params.name);
      call.succeed({ ...queue, ...recent, ...core.lastKnown() });
    };
    withState(call, params, read);
  });

const emptyQueuesOf = (core: ReplicaCore, workers?: WorkersByQueue | null): string[] => {
  const active = core.activity.run(({ queues }) => queues.names(core.wall.nowMs()));
  return emptyQueues(core.machine.state, workers, active ?? []);
};

export const list: Handler<"queue.list"> = (call, params) =>
  withWorkers(
    call,
    { workers: params.workers === true || params.includeEmpty === true },
    workers => {
      const { core } = call;
      const { prefix = "", after = "" } = params;
      const limit = Math.min(params.limit ?? DEFAULT_SHOWN, MAX_LISTED_QUEUES);
      const read = (): void => {
        const empty = params.includeEmpty === true ? emptyQueuesOf(core, workers) : [];
        const page = pageFor(call, { after, limit }, place => {
          const { queues, more } = listWorkQueuesWith(core.machine.state, empty, [
            prefix,
            place.after,
            place.limit,
          ]);
          return { items: queues, more };
        });
        const { items: queues, ...place } = page;
        const shown = queues.map(queue => viewOf(core, queue, params.workers ? workers : null));
        call.succeed({ queues: shown, ...place, ...core.lastKnown() });
      };
      withState(call, params, read, isLongListing(params));
    },
  );

function viewOf(
  core: ReplicaCore,
  {
    name,
    settings,
    pause,
    tenantConfig,
    tenantCount,
    counts,
    oldestMs,
    waitingSinceMs,
  }: WorkQueueView,
  workers: WorkersByQueue | null = null,
): ResultOf<"queue.inspect"> {
  const since = (ms: number): number => Math.max(0, core.clusterNowMs() - ms);
  const blocking = deadItemsOf(core.machine.state, name, "blocking");
  const rate = viewRate(core.machine.state, name, core.clusterNowMs());
  const expired = core.machine.state.workQueues.get(name)?.record.expired;
  const priorities = viewPriorities(core.machine.state, name, core.clusterNowMs()) ?? undefined;
  const dedupeKeys = countDedupeKeys(core.machine.state, name);
  return {
    name,
    settings,
    ...tenantSettingsOf(tenantConfig),
    ...counts,
    ...given({ expired, priorities }),
    claimable: claimableItems(core.machine.state, name),
    ...(tenantCount === 0 ? {} : { tenantCount }),
    ...(oldestMs === null ? {} : { oldestMs: since(oldestMs) }),
    ...(waitingSinceMs === null ? {} : { waitingMs: since(waitingSinceMs) }),
    ...(blocking === null ? {} : { blockedGroups: blocking.count }),
    ...(dedupeKeys === 0 ? {} : { dedupeKeys }),
    ...(pause === null ? {} : { pause: { sinceMs: since(pause.atMs), ...blameFields(pause) } }),
    ...(rate === null ? {} : { rate: { used: rate.used, limitedForMs: rate.limitedForMs } }),
    ...(workers === null ? {} : workersView(workers.get(name))),
  };
}

/** The maximum number of owners listed. */
const MAX_OWNERS = 20;

function workersView(workers: Workers = new Map()) {
  const owners = [...new Set(workers.values())].filter(owner => owner !== "");
  return { workerCount: workers.size, workers: owners.sort().slice(0, MAX_OWNERS) };
}

function recentView(core: ReplicaCore, name: string) {
  const all = recentWorkers(core.workerRecords, core.machine.state, name, core.clusterNowMs());
  const shown = all.slice(0, MAX_OWNERS).map(({ fault: _, ...worker }) => worker);
  return { ...(shown.length === 0 ? {} : { recentWorkers: shown }), ...failureView(core, name) };
}

/** The failure no longer matters once its item is done or deleted. */
function failureView(core: ReplicaCore, name: string) {
  const failure = core.workerRecords.lastFailure(name);
  if (failure === null || itemById(core.machine.state, name, failure.itemId) === undefined)
    return {};
  const { itemId, atMs, error } = failure;
  return { lastFailure: { itemId, sinceMs: Math.max(0, core.clusterNowMs() - atMs), error } };
}

/**
 * The number of queues that get their own metrics. The first queues in name order are chosen. Empty
 * queues get only the remaining places, so that they never hide a backlog.
 */
const MEASURED_QUEUES = 100;

/** The findings that explain why items wait. */
const WAIT_CODES = [
  "no-worker",
  "worker-stuck",
  "backlog-old",
  "dead-item-blocks",
  "queue-paused",
] as const;

export function queueMetrics(core: ReplicaCore): readonly MeasuredQueue[] {
  const { state } = core.machine;
  const wallMs = core.wall.nowMs();
  const isWaitAccepted = (name: string): boolean =>
    (expectationOf(state, "queue", name)?.waitMs ?? 0) > 0 ||
    WAIT_CODES.some(code => muteOf(state, { subject: "queue", name, code }, wallMs) !== undefined);
  const { queues } = listWorkQueues(state, "", "", MEASURED_QUEUES);
  const empty = emptyQueuesOf(core, core.diagnosis.last?.workers)
    .slice(0, MEASURED_QUEUES - queues.length)
    .map(name => viewWorkQueue(state, name));
  return [...queues, ...empty].map(queue => ({
    // Alerts use this wait, so a low backlog that advances must not raise it.
    ...viewOf(core, { ...queue, waitingSinceMs: lagSinceMs(state, queue.name) }),
    isWaitAccepted: isWaitAccepted(queue.name),
  }));
}

export const QUEUE_OPERATIONS: Operations<"queue"> = {
  "queue.push": inLog(push),
  "queue.claim": inLog(claimItems),
  "queue.extend": inLog(extend),
  "queue.ack": inLog(ack),
  "queue.nack": inLog(nack),
  "queue.inspect": needing(seeing, inspect),
  "queue.list": needing(seeingList, list),
  "queue.groups": needing(({ name }, permissions) => permissions.name(NEED.read, name), groups),
  "queue.items": needing(({ name }, permissions) => permissions.name(NEED.read, name), items),
  "queue.find": needing(({ name }, permissions) => permissions.name(NEED.read, name), find),
  "queue.cancel": inLog(cancel),
  "queue.requeue": inLog(requeue),
  "queue.purge": inLog(purge),
  "queue.dropkeys": inLog(dropQueueKeys),
  "queue.configure": inLog(configure),
  "queue.tenants": needing(({ name }, permissions) => permissions.name(NEED.read, name), tenants),
  "queue.configuretenants": inLog(configureTenants),
  "queue.limittenant": inLog(limitTenant),
};
