/**
 * The lock operations, except for `acquire` and `break`. Those two can wait and have their own
 * files.
 */

import {
  type Holder,
  holdErrorIn,
  isLongListing,
  LIMITS,
  maskSecrets,
  type ParamsOf,
  type ResultOf,
  SHORT_PAGE,
} from "holdfast-protocol";
import {
  ByteBudget,
  type Command,
  checkGrant,
  type EndedRequestView,
  type GrantRef,
  type GrantStatus,
  hasLocksOutside,
  inspectLock,
  isLockInside,
  isRestoredRequest,
  type LockQueueList,
  type LockRequestView,
  listLockNames,
  listLocks,
  listNamedLocks,
  lockFacts,
  NEED,
  type ReleasedResult,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import {
  type Handler,
  linearizable,
  type PendingCall,
  withState,
  writing,
} from "../../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import { hidesNames, pageFor, seenBy } from "../../kernel/calls/visibility.js";
import { withSurvey } from "../../kernel/calls/with-survey.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { seeing, seeingGrant, seeingList } from "../../kernel/permissions/operation-permissions.js";
import { invalid } from "../../kernel/results/failure.js";
import { given } from "../../kernel/results/given.js";
import { askedOf, blameFields, endReason, holderOf } from "../../kernel/results/views.js";
import type { LastKeepAlive } from "../leases/lease-clock.js";
import { withRemaining } from "../leases/operations.js";
import { acquire, awaitRequest } from "./acquire-operations.js";
import { breakGrant } from "./break.js";
import { currentLock, foldSets, type ListItem, summarizeSet } from "./folded-sets.js";
import { findRelatedKeys, leasesOfKeys, withRemainingTtls } from "./related-keys.js";

export const release = writing<"lock.release">(releaseCommand, result =>
  result.kind === "released" ? releasedResult(result) : null,
);

/** Builds the command for a release, with or without a chosen successor. */
export function releaseCommand(params: ParamsOf<"lock.release">): Command {
  if (params.toKey === undefined) return { kind: "lock.release", grant: params };
  const { toKey, ...grant } = params;
  return { kind: "lock.handOver", grant, to: toKey };
}

export function releasedResult({ released, ended }: ReleasedResult): ResultOf<"lock.release"> {
  return ended === undefined
    ? { released }
    : { released, ended: { reason: endReason(ended.reason) } };
}

const grantText = (grant: GrantRef): string =>
  "key" in grant ? grant.key : `${grant.name} with token ${grant.token}`;

export const check: Handler<"lock.check"> = (call, grant) => {
  linearizable(call, () => checkNow(call, grant));
};

function checkNow(call: PendingCall<"lock.check">, grant: GrantRef): void {
  const { state } = call.core.machine;
  const status: GrantStatus = isRestoredRequest(state, grant)
    ? { held: false, reason: "expired" }
    : checkGrant(state, grant);
  if (!status.held) {
    call.fail(notHeld(grant, status));
    return;
  }
  const { key, token, lease, asked } = status.request;
  const yieldRequest =
    asked === undefined ? {} : { asked: askedOf(asked, call.core.clusterNowMs()) };
  withRemaining(call, [lease], ([remainingMs = 0]) =>
    call.succeed({ held: true, key, token, lease, remainingMs, ...yieldRequest }),
  );
}

type Unheld = Exclude<GrantStatus, { readonly held: true }>;

function notHeld(grant: GrantRef, { reason: unheld, currentToken, blame }: Unheld): Failure {
  if (unheld === "never") {
    const message = `the grant ${grantText(grant)} never existed; pass the key, or the name and token, that the grant returned`;
    return { code: "NO_SUCH_GRANT", message, details: { ...grant } };
  }
  if (unheld === "ambiguous") {
    const message = `${grantText(grant)} is ambiguous, because shared grants can have the same token`;
    return {
      code: "AMBIGUOUS_GRANT",
      message: `${message}; pass the key instead`,
      details: { ...grant },
    };
  }
  const reason = unheld === "waiting" ? unheld : endReason(unheld);
  const why = reason === "waiting" ? "it is still queued" : `it has ended (${reason})`;
  const token = currentToken === undefined ? {} : { currentToken };
  const details = { reason, ...token, ...blameFields(blame) };
  return { code: "NOT_HELD", message: `${grantText(grant)} is not held: ${why}`, details };
}

/** The libraries report a leader's error unasked, so its secrets must not enter the log. */
function storedNote(progress: string): string {
  if (holdErrorIn(progress) === null) return progress;
  return maskSecrets(progress).slice(0, LIMITS.remarkBytes);
}

export const annotate = writing<"lock.annotate">(
  ({ progress, ...grant }) => ({ kind: "lock.annotate", grant, progress: storedNote(progress) }),
  result => (result.kind === "annotated" ? {} : null),
);

export const askToYield = writing<"lock.yield">(
  ({ graceMs = 0, toKey, by, why, ...target }) => ({
    kind: "lock.yield",
    grant: yieldTargetOf(target),
    graceMs,
    ...given({ to: toKey, by, why }),
  }),
  result => (result.kind === "yieldAsked" ? { keys: [...result.keys] } : null),
);

type YieldTarget = { readonly key: string } | { readonly name: string; readonly token?: number };

/** Returns the target of the operation, which is either one grant or all holders of a name. */
function yieldTargetOf(target: YieldTarget): GrantRef | { readonly name: string } {
  if ("key" in target) return target;
  const { name, token } = target;
  return token === undefined ? { name } : { name, token };
}

export const configure = writing<"lock.configure">(
  params => ({ kind: "lock.configure", ...params }),
  result => (result.kind === "lockConfigured" ? { rule: { ...result.rule } } : null),
);

const DEFAULT_SHOWN = 1000;

export const inspect: Handler<"lock.inspect"> = (call, params) => {
  const { core } = call;
  const { name, limit = DEFAULT_SHOWN, skip } = params;
  const read = (): void => {
    const queue = inspectLock(core.machine.state, name, limit, skip);
    const { revision } = core.machine;
    const now = core.clusterNowMs();
    const quietForMs = core.quietForMs();
    const requests = [...queue.holders, ...queue.waiters];
    const sees = seenBy(call);
    const related = findRelatedKeys(core.machine.state, name, sees);
    // The permission to see a lock does not extend to the names of other keys.
    const ignored = sees({ kind: "prefix", name: `${name}/` }) ? queue.ignored : [];
    const leases = [...leasesOf(requests), ...leasesOfKeys(related)];
    const respond = (lastKeepAlives: KeepAliveReport): void =>
      call.succeed({
        name,
        rule: { ...queue.rule },
        holders: holdersOf(core, queue.holders, lastKeepAlives),
        holderCount: queue.holderCount,
        waiters: holdersOf(core, queue.waiters, lastKeepAlives),
        waiterCount: queue.waiterCount,
        recent: queue.recent.map(past => ({
          ...transitionOf(past, now),
          ...given({
            error: core.activity.run(({ failures }) => failures.errorOf(name, past.token)),
          }),
        })),
        ignored,
        ...given({ relatedKeys: withRemainingTtls(related, lastKeepAlives) }),
        ...(quietForMs === 0 ? {} : { quietForMs }),
        ...core.lastKnown(),
        revision,
      });
    core.lastKeepAlives.of(leases, respond, requests.length);
  };
  withState(call, params, read, isLongListing(params));
};

type KeepAliveReport = ReadonlyMap<string, LastKeepAlive>;

/** The maximum number of clients whose last keep-alive is requested from the leader. */
const MAX_LAST_KEEP_ALIVES = 200;

const leasesOf = (requests: readonly LockRequestView[]): string[] =>
  requests.slice(0, MAX_LAST_KEEP_ALIVES).map(({ lease }) => lease);

export const list: Handler<"lock.list"> = (call, params) => {
  const { core } = call;
  const { prefix = "", after = "", limit = DEFAULT_SHOWN, owner = null } = params;
  if (params.orderBy === "wait") {
    listByWait(call, params);
    return;
  }
  const read = (): void => {
    const { namespace } = call.context;
    const isMixed = namespace !== undefined && hasLocksOutside(core.machine.state, namespace);
    const { queues, more, next } =
      isMixed || hidesNames(call)
        ? listVisible(call, params)
        : listLocks(core.machine.state, prefix, after, limit, owner);
    const place = next === undefined ? {} : { next };
    answerList(call, queues, { more, ...place });
  };
  withState(call, params, read, isLongListing(params));
};

function listVisible(call: PendingCall<"lock.list">, params: ParamsOf<"lock.list">): LockQueueList {
  const { prefix = "", after = "", limit = DEFAULT_SHOWN, owner = null } = params;
  const { state } = call.core.machine;
  const examined = owner === null ? limit : Math.max(limit, DEFAULT_SHOWN);
  const { namespace } = call.context;
  const isInside = (name: string): boolean =>
    namespace === undefined || isLockInside(state, namespace, name);
  const { items, more } = pageFor(call, { after, limit: examined }, place =>
    listLockNames(state, prefix, place, isInside),
  );
  const page = listNamedLocks(state, items, limit, owner);
  return page.more || !more ? page : { ...page, more, next: items.at(-1)?.name ?? after };
}

type ListedQueue = LockQueueList["queues"][number] & {
  readonly set?: ReturnType<typeof summarizeSet>;
};
type Page = Pick<ResultOf<"lock.list">, "more" | "next" | "total">;

function answerList(
  call: PendingCall<"lock.list">,
  queues: readonly ListedQueue[],
  page: Page,
): void {
  const { core } = call;
  const { revision } = core.machine;
  const holders = queues.flatMap(queue => queue.holders.slice(0, 1));
  const respond = (lastKeepAlives: KeepAliveReport): void => {
    const locks = queues.map(queue => ({
      name: queue.name,
      rule: { ...queue.rule },
      holders: holdersOf(core, queue.holders, lastKeepAlives),
      holderCount: queue.holderCount,
      waiterCount: queue.waiterCount,
      ...waitingOf(core, queue),
      ...(queue.set === undefined ? {} : { set: queue.set }),
    }));
    call.succeed({ locks, ...page, ...core.lastKnown(), revision });
  };
  const rows = queues.reduce((sum, queue) => sum + queue.holders.length, 0);
  const reported = (lastKeepAlives: KeepAliveReport): void => {
    // Building a long response takes as long as reading the page, so it is a step of its own.
    if (queues.length <= DEFAULT_SHOWN) respond(lastKeepAlives);
    else withState(call, { consistency: "serializable" }, () => respond(lastKeepAlives), true);
  };
  core.lastKeepAlives.of(leasesOf(holders), reported, rows);
}

function waitingOf(core: ReplicaCore, { name, waiterCount }: ListedQueue) {
  const enteredMs =
    waiterCount === 0 ? null : lockFacts(core.machine.state, name).waiter?.request?.enteredMs;
  return enteredMs == null ? {} : { waitingMs: Math.max(0, core.clusterNowMs() - enteredMs) };
}

const TOO_MANY_FOR_OWNER = invalid(
  "owner",
  "there are too many locks to filter by owner and order by wait; use a longer prefix, or order by name",
);

/**
 * Lists only the locks that the caller may see, so the order reveals nothing about hidden locks.
 */
function listByWait(call: PendingCall<"lock.list">, params: ParamsOf<"lock.list">): void {
  const { prefix = "", search = "", skip = 0, limit = SHORT_PAGE, owner } = params;
  const wanted = search.toLowerCase();
  withSurvey(call, ({ locks }) => {
    const { state } = call.core.machine;
    const sees = seenBy(call);
    // The survey does not list the holders, and one step can examine only one page of them.
    const owned = owner === undefined ? null : listLocks(state, prefix, "", Infinity, owner);
    if (owned?.more === true) {
      call.fail(TOO_MANY_FOR_OWNER);
      return;
    }
    const names = owned && new Set(owned.queues.map(({ name }) => name));
    const matching = locks.filter(
      ({ name, kind }) =>
        !(params.omitElections === true && kind === "election") &&
        (names?.has(name) ?? name.startsWith(prefix)) &&
        name.slice(sees.namespace?.length).toLowerCase().includes(wanted) &&
        sees({ kind, name }),
    );
    const found: readonly ListItem[] =
      params.foldSets === true
        ? foldSets(state, matching, name => sees({ kind: "partitions", name }))
        : matching;
    const shown = found.slice(skip, skip + Math.min(limit, DEFAULT_SHOWN));
    const budget = new ByteBudget(state.limits.maxRangeBytes);
    const queues: ListedQueue[] = [];
    let more = found.length > skip + shown.length;
    for (const item of shown) {
      const name = currentLock(state, item);
      // The name serves as a prefix. If the lock still exists, it is the first match.
      const page = listLocks(state, name, "", 1, null, budget);
      const [first] = page.queues;
      if (first?.name === name) queues.push({ ...first, set: summarizeSet(item) });
      else if (first === undefined && page.more) {
        more = true;
        break;
      }
    }
    answerList(call, queues, { more, total: found.length });
  });
}

function holdersOf(
  core: ReplicaCore,
  requests: readonly LockRequestView[],
  lastKeepAlives: KeepAliveReport,
): Holder[] {
  const now = core.clusterNowMs();
  return requests.map(request => {
    const holder = holderOf(request, now, lastKeepAlives.get(request.lease));
    const isPlainKey = core.machine.state.kv.get(request.key)?.request?.extra.isPlainKey === true;
    return isPlainKey ? { ...holder, cannotBeNotified: true } : holder;
  });
}

function transitionOf(past: EndedRequestView, nowMs: number) {
  const { key, token, lease, owner, reason, held, sinceMs, endedMs, blame } = past;
  const said = blameFields(blame);
  return {
    key,
    token,
    lease,
    owner,
    reason: endReason(reason),
    ...(reason === "broken" || blame === undefined ? said : { pendingBreak: said }),
    heldMs: held ? Math.max(0, endedMs - sinceMs) : 0,
    sinceMs: Math.max(0, nowMs - endedMs),
  };
}

export const LOCK_OPERATIONS: Operations<"lock"> = {
  "lock.acquire": inLog(acquire),
  // A wait that times out cancels the request, so another user's request also needs `break`.
  "lock.wait": needing(
    ({ key }, permissions) =>
      permissions.grant(NEED.lock, { key }) ?? permissions.grant(NEED.break, { key }),
    awaitRequest,
  ),
  "lock.release": inLog(release),
  "lock.check": needing(seeingGrant, check),
  "lock.inspect": needing(seeing, inspect),
  "lock.list": needing(seeingList, list),
  "lock.annotate": inLog(annotate),
  "lock.yield": inLog(askToYield),
  "lock.break": inLog(breakGrant),
  "lock.configure": inLog(configure),
};
