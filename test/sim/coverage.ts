/**
 * Rare paths, which the summary of many seeds counts. Each is an entry of this table, marked as
 * reached by code that observes it from outside (truth, workloads, faults, sightings), never by a
 * switch in the product. A path that is never reached is a gap of the simulator. Runs of one thread
 * follow one another, so the marks of the current run are kept here.
 */
export const RARE = {
  "snapshot installed by a lagging follower":
    "a running node replaces its state by the leader's snapshot",
  "a state was discarded for a snapshot":
    "a node has no state while it loads the leader's snapshot",
  "snapshot and appends raced": "entries after a snapshot arrive before it is restored",
  "state restored at start": "a node starts from its own snapshot and the log after it",
  "conflicting tail truncated": "a node's uncommitted tail is replaced by another leader's entries",
  "leader deposed with an uncommitted tail":
    "a leader loses its term with entries that no other node has",
  "two nodes considered themselves leader": "a new leader serves before the old one learns of it",
  "fast failover": "a new leader serves within half a second of the old one's end",
  "leadership transferred on stop": "a leader that is stopping sees its successor lead",
  "leadership transferred to a preferred leader":
    "a leader accepts the offer of a preferred member",
  "an uncommitted tail survived a restart": "a node restarts with entries that it cannot apply",
  "a command ended a second member": "a bug of the state: all skip that command then",
  "seven terms": "a run has seven elections with a winner",
  "torn tail truncated at recovery": "a batch that a power failure tore is detected and truncated",
  "empty disk refused": "a member that has lost its data is not admitted",
  "all nodes down at once": "no process of the cluster runs",
  "a cluster of one": "the only voter serves, crashes and restarts without any peer",
  "a voter stayed faulty": "all work must finish without that voter",
  "minority alone": "a single node runs, without a quorum",
  "a write waited for its window": "a node queues an expensive write",
  "a connection had too many calls": "a session rejects a call at its limit on open calls",
  "lease expired": "a lease was not kept alive",
  "waiter granted by an expiry": "a dead holder's lease ends and the next request is granted",
  "several expiries in one entry": "one log entry ends three leases or more",
  "expiry lost with the leader": "a leader proposed an expiry that its successor never received",
  "lease survived three leaders": "one lease is kept alive through three terms",
  "answered from the deduplication table": "a repeated request gets the response of the first one",
  "lease collision": "a lease is requested under the id of a live one",
  "grant came before its cancel": "a request is cancelled after it was granted",
  "wait cancelled": "a waiting request is cancelled, and the log agrees",
  "wait ended with its lease": "a waiter's lease expires while it is queued",
  "a holder stopped before its deadline":
    "a client foresees the end of its grant, by its own clock",
  "an item returned after its maxRunMs": "a claim ends although its lease is alive",
  "long queue": "five or more requests are in one queue",
  "history gone for a watcher": "a watch requests a start revision that is compacted",
  "a watch resumed elsewhere": "a watch resumes over another connection without a gap",
  "outcome unknown": "a client gets the error that the outcome is unknown",
  "unknown outcome, and it took effect":
    "a write that was reported as unknown is found to have taken effect",
  "client's proof expired":
    "a client considers its grant lost by its own clock, without a response",
  "update lost without a token": "a resource that checks no tokens loses a holder's update",
  "fenced off": "a resource refuses an outdated token",
  "guarded write refused": "a write under a grant that has ended is refused",
  "a holder was notified that another client ended its grant":
    "its lease is alive, so its own clock cannot show it",
  "a new member started from a snapshot": "a node that was added gets the state of the others",
  "a learner promoted": "it votes from then on",
  "joint configuration completed by another leader": "a change survives its leader",
  "leader removed itself": "a leader leads until its own removal is committed",
  "a removed member was notified when it came back": "it was down, or stopped, when it was removed",
  "a change refused because the quorum would be lost": "too few of the new voters can be reached",
  "a wiped member returned with a new identity":
    "removed, added again and started on an empty disk",
  "a change lost with its leader's tail":
    "a configuration was in force on some node, and is truncated",
  "leadership transferred on request": "an operator requests it, and another node leads",
  "a node joined before it was added": "it waits until a member knows it",
  "a later version was refused": "a node with an incompatible version is refused, and downgraded",
  "a new cluster opened the newest format": "its first leader finds all members upgraded",
  "a leader moved the log to the base format": "the previous release had kept an older format",
  "an upgraded cluster kept its format":
    "all members run the current release, and nobody finalizes",
  "a member was rolled back": "it returns to the stand-in for the previous release",
  "finalize named a member": "the member is too old or unreachable",
  "a learner blocked finalize": "the leader also asks members that do not vote",
  "the leader changed during finalize": "it is stopped or crashed within a few round trips",
  "the outcome of finalize was unknown": "the format may still be opened",
  "a new format was lost with its leader": "its first entry is truncated",
  "history compacted": "a node drops its oldest revisions",
  "a shared request joined others": "a shared request is granted beside another, with its token",
  "several permits held": "two or more requests hold a semaphore at once",
  "an item returned after its lease ended": "a worker died, or was disconnected for too long",
  "a late acknowledgement was refused": "another worker may have the item",
  "a claim waited for the rate limit":
    "a claim follows as soon as an earlier claim leaves the window",
  "a retry went before a backlog": "it is the turn of the retries of groups",
  "an item went before a retry": "the last claim took the retry of a group",
  "retries of groups waited in line": "the retry that became claimable first is claimed first",
  "a tenant waited for its turn": "another tenant receives a claim first",
  "a claim skipped a tenant for maxClaimed": "the tenant has a ready item",
  "a claim skipped a tenant for the rate": "the tenant has a ready item",
  "a claim skipped a tenant for the pause": "the tenant has a ready item",
  "a claim skipped a tenant for a returned item": "the item's delay applies to its whole tenant",
  "a full tenant rejected a push": "the tenant has reached its maxItems",
  "a group spanned tenants": "an item is claimed while its group has items of another tenant",
  "tenants were turned on with a backlog": "the earlier items belong to the shared tenant",
  "tenants were turned off with a backlog": "the remaining items take turns without limits",
  "a key was replaced": "a replacing push finds a waiting or dead item",
  "a running item lost its key": "a replacing push finds a claimed item",
  "a requeue skipped an item": "another item has taken the dead item's key",
  "an item from an earlier format reclaimed its key": "a requeue finds the item's key free",
  "a blocking item was requeued ahead of its key's next item": "both items are in one group",
  "a key returned to its earlier item": "the later item is deleted while the earlier item remains",
  "a dead item blocked its group by default": "nobody has configured blockOnDead",
  "an extension met a lowered limit": "maxRunMs would move the claim's deadline closer",
  "a cancel interrupted an item": "the claimed item is deleted",
  "a purge of waiting items needed another batch": "workers can claim between two batches",
  "a key reached its longest delay": "a push with the mode latest cannot postpone its item in full",
  "a successor inherited a failed run": "the key was pushed while its item was claimed",
  "a push revived a blocking item": "the dead item takes the value, and stays first in its group",
  "an overdue level went first": "a more urgent item could have been claimed",
  "an item kept its number": "a later attempt draws the number that the item has",
  "several names granted at once": "a multi-lock request gets all of its locks",
  "a deadlock refused": "a request is refused because it would close a deadlock",
  "a request was requeued in a hand-over": "the lock is handed over to a later request",
  "a lock delay began": "a holder's lease expires, and no request is granted at once",
  "a lock delay ended": "the next request is granted after it",
  "broken after its grace period": "a holder was asked to yield, did not, and its lock is broken",
  "a break cut short the renewal of a lengthened lease": "the keep-alive reports the deadline",
  "a break was requested twice": "the earlier deadline applies",
  "a holder was notified of a yield request": "its yieldSignal has fired",
  "a leader resigned to a chosen successor": "before other candidates that were ahead in the queue",
  "a claim ended": "of a run that can be claimed again if it is not over",
  "a claim ended and closed its run": "its run is over, with an outcome or without",
  "a closed run was requested": "its claim is refused",
  "coordination used the reserve": "a lock or a claim is admitted although the state is full",
  "a run gave way to the budget": "its record is dropped, and the floor passes it",
  "a run was retried": "a worker claims a run whose attempt has failed",
  "a run was taken over": "a worker claims a run whose attempt was abandoned",
  "a requested time ran": "a worker claims a past time that an operator has requested",
  "a run was stopped": "its claim ends, and it gets no further attempt",
  "runs of a job overlapped": "the job's definition allows that",
  "a partition's function was stuck": "it outlasts the grace period, and keeps its lock",
  "a partition was handed over": "its function stops while the lock is still held",
  "a mute was removed before it expired": "the finding counts again",
  "a usual hold time was learned": "a lock was held twice for at least a second",
  "a purge spared the items that are due": "it deletes only the items that are still delayed",
  "a right was revoked during a call": "the call is refused",
  "a lock was released after its waiter's token was revoked": "the waiter receives no grant",
  "a rejected write succeeded with a new token": "it is resent under the same request ID",
} as const;

/** The rare paths of the runs in `disaster/`. */
export const RARE_IN_DISASTERS = {
  "a backup was restored twice": "the second cluster must not repeat the tokens of the first",
  "a recovery kept the previous format": "the cluster can still be rolled back",
  "a recovery kept the newest format": "the entry of the recovery has the previous format",
  "a disaster in the quiet time": "a recovered cluster is lost before it grants anything",
  "a survivor lacked committed entries": "the forced cluster has lost acknowledged writes",
  "a learner was forced into a new cluster": "a standby takes over",
  "a forced cluster grew to three members": "the new members start from its snapshot",
  "a leader crashed during the quiet time": "its successor must keep all precautions",
  "the quiet time was shortened": "the operator replaces the default of a minute",
  "a short quiet time allowed two holders": "the workloads can show a breach of exclusion",
  "an old lease ran out": "a lease of the copy expires",
  "a thin holder learned of the restore in time": "its keep-alive fails before its TTL has passed",
  "partitions resumed with a count newer than the copy": "dead workers do not block live workers",
  "an item was repeated after a restore": "the copy lacks its acknowledgement",
  "a request was rejected during the quiet time": "it asks for a new number",
  "a key kept its number during the quiet time": "the key is in the copy",
  "a held sequence rejected a request": "the operator has not set it yet",
  "a sequence newer than the copy was set": "it continues after the application's last number",
  "a sequence was set back after its jump": "the operator acts within the quiet time",
  "a sequence that was not set repeated a number": "the workloads can show a duplicate",
} as const;

export type Rare = keyof typeof RARE | keyof typeof RARE_IN_DISASTERS;

let hits = new Map<Rare, number>();

export function sometimes(what: Rare): void {
  hits.set(what, (hits.get(what) ?? 0) + 1);
}

/** The marks since the last call. */
export function takeHits(): Readonly<Partial<Record<Rare, number>>> {
  const taken = hits;
  hits = new Map();
  return Object.fromEntries(taken);
}
