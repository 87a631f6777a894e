/** Bugs in lock grants, and in taking a lock from its holder; all nodes share them. */
import type { Overrides } from "../script.js";
import type { Bug } from "./bug.js";

/** All clients run this workload, except for one that writes. */
const only = (workload: string): Overrides => ({
  workloads: [...Array(8).fill(workload), "appender"],
  operator: false,
});

export const LOCKS: readonly Bug[] = [
  {
    name: "a shared request overtakes an exclusive one",
    file: "dist/state/core/lock/acquire.js",
    find: "if (queue.granted < queue.size || !mayHold(state, queue, mode))",
    replace:
      'if ((queue.granted < queue.size && mode !== "shared") || !mayHold(state, queue, mode))',
    withinSeeds: 5,
    why: "overlapping readers keep a writer waiting for ever",
    overrides: only("reader"),
  },
  {
    name: "a postponed grant is never reported",
    file: "dist/replica/features/locks/postponed-grants.js",
    find: "waits.catchUp(record.key);",
    replace: "",
    withinSeeds: 10,
    why: "a reader holds the lock while its call is still waiting",
    overrides: { ...only("reader"), calm: true },
  },
  {
    name: "shared grants have different tokens",
    file: "dist/state/core/lock/admit.js",
    find: "const sharedToken = queue === undefined ? 0 : readersToken(state, queue);",
    replace: "const sharedToken = 0;",
    withinSeeds: 5,
    why: "a reader that joins others fences them out",
    overrides: only("reader"),
  },
  {
    name: "a key of etcd's recipe is no lock request",
    file: "dist/state/core/kv/sequence.js",
    find: "const byLease = length === lease.length && key.endsWith(lease);",
    replace: "const byLease = false;",
    withinSeeds: 5,
    why: "etcd's clients and native ones hold the same lock at once",
    overrides: {
      workloads: [...Array(4).fill("etcd"), ...Array(4).fill("plain"), "appender"],
      operator: false,
    },
  },
  {
    name: "one permit too many",
    file: "dist/state/core/lock/admit.js",
    find: "return queue.granted < permitsOf(state, queue);",
    replace: "return queue.granted <= permitsOf(state, queue);",
    withinSeeds: 5,
    why: "a permit is counted twice",
    overrides: only("permit"),
  },
  {
    name: "more permits grant no waiting request",
    file: "dist/state/core/lock/configure-lock.js",
    find: "if (queue !== undefined)\n        state.touch(queue);",
    replace: "",
    withinSeeds: 10,
    why: "waiting requests are only granted after the next release",
    overrides: only("permit"),
  },
  {
    name: "a multi-lock is granted with its first name",
    file: "dist/state/core/lock/admit.js",
    find: "if (queue.keyAt(queue.granted) !== key || !mayHold(state, queue, request.mode))",
    replace:
      "if (key === multiLockKeys[0] && (queue.keyAt(queue.granted) !== key || " +
      "!mayHold(state, queue, request.mode)))",
    withinSeeds: 5,
    why: "a request that is first in one queue only gets all locks",
    overrides: only("pair"),
  },
  {
    name: "only deadlocks of two are found",
    file: "dist/state/core/lock/deadlock.js",
    find: "this.#open.push(this.#requester);",
    replace: `for (const { searched, behind } of this.#requester.waits)
            this.#examine(searched, behind);
        const direct = this.#open.splice(0);
        for (const { waits } of direct)
            for (const { searched, behind } of waits) this.#examine(searched, behind);
        this.#open.length = 0;`,
    withinSeeds: 20,
    why: "a deadlock of three is not detected, and none of its requests is ever granted",
    overrides: only("pair"),
  },
  {
    name: "a holder may not wait for another lock",
    file: "dist/state/core/lock/deadlock.js",
    find: "if (!this.#reached)\n            return null;",
    replace: 'if (!this.#reached)\n            return { waitsFor: "", members: [] };',
    withinSeeds: 20,
    why: "a request is refused as a deadlock that would have been granted",
    overrides: only("pair"),
  },
  {
    name: "a requeued request keeps its token",
    file: "dist/state/core/lock/requeue.js",
    find: 'originalKey === "" ? oldKey : originalKey,',
    replace: 'originalKey === "" ? oldKey : originalKey, sharedToken: Number(oldKey.slice(-20)),',
    withinSeeds: 30,
    why: "a later grant has a smaller token than the one before",
    overrides: only("ladder"),
  },
  {
    name: "a second break extends the first one's deadline",
    file: "dist/state/core/lock/yield-and-break.js",
    find: "Math.min(extra.deadlineMs, asked.untilMs);",
    replace: "untilMs;",
    withinSeeds: 60,
    why: "a client that retries again and again never gets the lock",
    overrides: only("ladder"),
  },
  {
    name: "a second yield request cancels the break",
    file: "dist/state/core/lock/yield-and-break.js",
    find: "extra.asked?.breaks === true\n",
    replace: "extra.asked === undefined\n",
    withinSeeds: 60,
    why: "the grant ends as overdue, and its record does not say who ended it",
    overrides: only("ladder"),
  },
  {
    name: "there is no lock delay",
    file: "dist/state/core/kv/ending.js",
    find: "const delayMs = isLost ? lockDelayMs(cascade.state, record) : 0;",
    replace: "const delayMs = 0;",
    withinSeeds: 80,
    why: "the next request is granted at once after a holder whose lease expired",
    overrides: only("ladder"),
  },
  {
    name: "a run is claimed after it is done",
    file: "dist/state/features/jobs/claim-end.js",
    find: 'const staysOpen = outcome === "abandoned" && claim.onAbandon === "reclaim";',
    replace: 'const staysOpen = claim.onAbandon === "reclaim";',
    withinSeeds: 5,
    why: "its work is done twice",
    overrides: only("slot"),
  },
  {
    name: "a run that may happen once is claimed again",
    file: "dist/state/features/jobs/claim-end.js",
    find: 'const staysOpen = outcome === "abandoned" && claim.onAbandon === "reclaim";',
    replace: 'const staysOpen = outcome === "abandoned";',
    withinSeeds: 5,
    why: "an abandoned claim is repeated, although its claimant excluded that",
    overrides: only("slot"),
  },
  {
    name: "a deletion forgets its namespace",
    file: "dist/state/kernel/apply-context.js",
    find: "this.namespace = namespace;",
    replace: "",
    withinSeeds: 5,
    why: "emptying a namespace gives the lock with its name to another client",
    overrides: only("neighbour"),
    by: /ended the outside lock/,
  },
  {
    name: "a second lock uses a private lease",
    file: "dist/state/core/kv/check.js",
    find: "state.applying.format < SINCE.unsharedPrivateLeases",
    replace: "true",
    withinSeeds: 5,
    why: "releasing the first lock gives the second one to another client",
    overrides: only("borrower"),
    by: /ended with the private lease/,
  },
];
