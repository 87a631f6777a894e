/**
 * Faults that a client could plausibly have, as patches to the Python client. Each fault names the
 * scenario that must reject it, and the step at which the scenario must fail.
 */
import type { Fields } from "../../clients/conformance/healthy-answer.js";

export interface Fault {
  readonly name: string;
  /** Must match exactly once in the whole package, so that code can move between files. */
  readonly find: RegExp;
  readonly replace: string;
  readonly scenario: string;
  readonly step: Fields;
}

export const FAULTS: readonly Fault[] = [
  {
    name: "every process has the same client id",
    find: /(?<!name = )secrets\.token_hex\(8\)/,
    replace: '"0123456789abcdef"',
    scenario: "every process generates its own client id",
    step: { processes: 2 },
  },
  {
    name: "a moved partition is released before its function returns",
    find: /begin_hand_over\(self\._grace\)/,
    replace: "begin_hand_over(self._grace); self._held[index].abandon()",
    scenario: "a moved partition is released when its function has returned, even if it moves back",
    step: { told: "worker", handOver: true },
  },
  {
    name: "a worker that fails revokes the lease of its stuck partitions",
    find: /if self\._held and not self\._context\.is_closing:/,
    replace: "if False:",
    scenario: "a stuck function fails the stop, and keeps its partition until it returns",
    step: { untold: "lock.release" },
  },
  {
    name: "a second session takes a barrier over",
    find: /if entry is not None and entry\.value != value:/,
    replace: "if False:",
    scenario: "a second session cannot close a closed barrier",
    step: { result: "second" },
  },
  {
    name: "a latch appends to a name that ends in a slash",
    find: /if self\.name\.endswith\("\/"\) else self\.name/,
    replace: "if False else self.name",
    scenario: "a latch whose name ends in a slash counts down below its own prefix",
    step: { request: "second" },
  },
  {
    name: "a failed block does not set lost",
    find: /aborts_on_failure=abort_on_failure/,
    replace: "aborts_on_failure=False",
    scenario: "a lock's function that fails is told to stop",
    step: { told: "holder", event: "interrupted" },
  },
  {
    name: "a partition worker joins again while a function is running",
    find: /while len\(self\._tenures\) > .*:/,
    replace: "while False:",
    scenario:
      "a partition worker whose lease has ended joins again when its functions have returned",
    step: { untold: "partition.observe" },
  },
  {
    name: "low is the newest id",
    find: /self\._lowest\(\)/,
    replace: 'messages[-1]["id"]',
    scenario: "low does not pass a request that is still waiting",
    step: { request: "second" },
  },
  {
    name: "a keep-alive counts from its response",
    find: /lease\.prove\(stamp,/,
    replace: "lease.prove(self._platform.now(),",
    scenario: "a late keep-alive response extends the lease only from the time of sending",
    step: { result: "release" },
  },
  {
    name: "an ended lease in the response to a keep-alive is ignored",
    find: / or self\._ended_if\(status\)/,
    replace: "",
    scenario: "a lock is lost if a keep-alive reports that its lease has ended",
    step: { told: "lock" },
  },
  {
    name: "a lease without remainingMs counts as renewed",
    find: /"remainingMs" not in status/,
    replace: "False",
    scenario: "a keep-alive response without remainingMs does not renew the lease",
    step: { told: "lock" },
  },
  {
    name: "a grant's deadline counts from its response",
    find: /ends_at = sent_at \+/,
    replace: "ends_at = self._platform.now() +",
    scenario: "the deadline of a grant that arrives late counts from the request",
    step: { result: "lock" },
  },
  {
    name: "leaseEnded is ignored",
    find: /kind == "leaseEnded"/,
    replace: "False",
    scenario: "a lock that is acquired after the lease has ended uses a new lease",
    step: { told: "one" },
  },
  {
    name: "itemLost is ignored",
    find: /kind == "itemLost"/,
    replace: "False",
    scenario: "a handler is told to stop when its item is lost",
    step: { event: "interrupted", token: 8 },
  },
  {
    name: "items outlive their lease",
    find: /, \*\(item for _, item in self\.items\.values\(\)\)/,
    replace: "",
    scenario: "a handler is told to stop when its lease has ended",
    step: { event: "interrupted" },
  },
  {
    name: "a grant on an unproven lease is returned",
    find: /async def _proven\(.*\n/,
    replace: "$&        return\n",
    scenario: "a grant is not returned while its lease may have expired",
    step: { untold: "lock" },
  },
  {
    name: "a wait has no time limit",
    find: /params\["waitMs"\] = -1 if .*/,
    replace: 'params["waitMs"] = -1',
    scenario: "a wait has the caller's time limit, even after a reconnect",
    step: { request: "first" },
  },
  {
    name: "only the first message of a frame is read",
    find: /^( +for message in messages)(:\n +event = )/m,
    replace: "$1[:1]$2",
    scenario: "every message of a frame is processed, and unknown messages are ignored",
    step: { told: "one" },
  },
  {
    name: "a quiet client moves to the leader",
    find: /^BUSY_REQUESTS = .*/m,
    replace: "BUSY_REQUESTS = 1",
    scenario: "a quiet client stays at a follower",
    step: { at: "follower" },
  },
  {
    name: "a client dials all nodes at once",
    find: /link\.policy\.gap\(progress\)/,
    replace: "1",
    scenario: "a client whose lease has time left dials one node at a time, but not forever",
    step: { dials: 1 },
  },
  {
    name: "a new lease counts from its response",
    find: /self\.margin, stamp\)/,
    replace: "self.margin, context.now())",
    scenario: "a new lease counts from when it was requested",
    step: { result: "release" },
  },
  {
    name: "a queue worker has no margin",
    find: /ttl \/ 5 if margin is None/,
    replace: "0 if margin is None",
    scenario: "a queue worker does not rely on its lease during the last fifth of the TTL",
    step: { untold: "worker" },
  },
  {
    name: "a write gets a new id with each new token",
    find: /\(not call\.doubt or is_release\)/,
    replace: "True",
    scenario: "a write that may have taken effect keeps its id while the token is rotated",
    step: { request: "second" },
  },
  {
    name: "a connection is used although its hello lacks a lease",
    find: /not attempt\.covers_all_leases:/,
    replace: "False:",
    scenario: "a client does not switch to a connection whose hello lacks one of its leases",
    step: { hello: "current" },
  },
  {
    name: "an overdue handshake is abandoned",
    find: /(?<=is None and )self\.stage == "dialled"(?=:)/,
    replace: "True",
    scenario: "a client keeps a handshake that a host has accepted",
    step: { admit: 1 },
  },
  {
    name: "every lease reconnects at once",
    find: /self\.policy\.reconnect_delay\(left, ttl\)/,
    replace: "0",
    scenario: "a client of a large fleet lets more urgent leases reconnect first",
    step: { dials: 0 },
  },
  {
    name: "a request that outlasts two probes causes doubt",
    find: /if not self\._is_serving:/,
    replace: "if not self._is_serving or self._probes >= 2:",
    scenario: "a late response does not make a client leave a node that is serving",
    step: { dials: 0 },
  },
  {
    name: "the pace in the welcome is ignored",
    find: /welcome\.get\("paceMs"\)/,
    replace: "500",
    scenario: "a client probes no faster than its node's pace",
    step: { probes: 0 },
  },
  {
    name: "a probe is never overdue",
    find: /allowed = self\.pace .*/,
    replace: "allowed = FOREVER",
    scenario: "a watcher leaves a node that stops responding",
    step: { request: "second" },
  },
  {
    name: "any response to a probe counts as serving",
    find: /ok\.get\("serving"\) is not False/,
    replace: "True",
    scenario: "a watcher leaves a node that is not serving",
    step: { request: "second" },
  },
  {
    name: "a node that is not serving replaces the connection",
    find: /welcome\.get\("serving"\) is False or (?=renewal)/,
    replace: "",
    scenario: "a client keeps its connection until another node is serving",
    step: { untold: "kv.put" },
  },
  {
    name: "an only address gets one handshake at a time",
    find: /self\._accepted < BALANCER_ATTEMPTS/,
    replace: "False",
    scenario: "a client makes three attempts at its only address before its lease runs out",
    step: { hello: 2 },
  },
  {
    name: "a stopped run is abandoned",
    find: /self\.stopped, "operator"\)/,
    replace: 'self.stopped, "interruption")',
    scenario: "a stopped run is told at once, and has failed once its work has stopped",
    step: { request: "failed" },
  },
  {
    name: "the traceback of a private job is sent",
    find: / and not is_private:/,
    replace: ":",
    scenario: "a private job sends neither the details nor the message of a failure",
    step: { untold: "job.attach" },
  },
  {
    name: "a worker reports only for its first lease",
    find: /lease != self\._reported_lease/,
    replace: "not self._reported_lease",
    scenario:
      "a worker reports its definition for each lease, and again after its job was forgotten",
    step: { request: "renewed" },
  },
  {
    name: "the pauses between reports do not grow",
    find: /backoff \* 4/,
    replace: "backoff",
    scenario:
      "a worker retries its report and description with pauses until the cluster has stored them",
    step: { untold: "job.report" },
  },
  {
    name: "an instance keeps its watch after it has written to another cluster",
    find: /following\.cancel\(\)\n +following = .*/,
    replace: "pass",
    scenario: "a registry's instance follows its key in another cluster with lower revisions",
    step: { stored: "api/a", json: 1, isWatched: true },
  },
  {
    name: "the cluster is logged at every connection",
    find: /self\._cluster = cluster(?=\n +is_serving)/,
    replace: 'self._cluster = cluster; log.warning("%s", cluster)',
    scenario: "a client logs once that it has arrived at a different cluster",
    step: { untold: "log", beyond: 1 },
  },
  {
    name: "writes do not wait for an earlier watch",
    find: /stream\.hold_writes\(\)/,
    replace: "pass",
    scenario: "writes wait in order until an earlier watch has its revision",
    step: { untold: "kv.put" },
  },
  {
    name: "a lagging member counts as a recreated cluster",
    find: / and revision < self\.next:/,
    replace: ":",
    scenario: "a watch does not mistake a lagging member for a recreated cluster",
    step: { told: "watch", key: "a2" },
  },
  {
    name: "the caller's first revision counts as reached",
    find: /self\._reached = reached/,
    replace: "self._reached = start - 1",
    scenario: "a watch from a future revision keeps waiting, unless its cluster is recreated",
    step: { request: "unanswered" },
  },
  {
    name: "a lease request is retried without a caller",
    find: /call\.settled and call\.policy is GRANT/,
    replace: "False",
    scenario: "a lease request is not retried after its caller has given up",
    step: { untold: "lease.grant" },
  },
];
