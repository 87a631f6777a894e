import type { OperationName } from "holdfast-protocol";

type Examples = readonly [valid: object[], invalid: object[]];

/** For every operation, parameters in JSON that a node accepts and parameters that it rejects. */
export const EXAMPLES: { readonly [Name in OperationName]: Examples } = {
  "kv.put": [
    [
      { key: "a", value: "1", heldBy: { name: "l", token: 1 } },
      { keyBase64: "/w==", valueBase64: "AA==" },
    ],
    [{ value: "1" }, { key: "a", value: "1", heldBy: { name: "l" } }, { key: 1, value: "1" }],
  ],
  "kv.append": [[{ prefix: "a", value: "1" }], [{ prefix: "a" }]],
  "kv.get": [[{ key: "a", revision: 3 }], [{}, { key: "a", revision: -1 }]],
  "kv.range": [
    [{}, { prefix: "a", order: "descend" }],
    [{ order: "down" }, { limit: 0 }],
  ],
  "kv.delete": [[{ key: "a", rangeEnd: "b" }, { key: "a" }], [{ key: "a", prevRevision: 1.5 }]],
  "kv.compact": [[{ revision: 7 }], [{}, { revision: 0 }]],
  "kv.txn": [
    [
      {
        compare: [
          { key: "a", target: "version", op: "=", to: 0 },
          { prefix: "b", target: "value", op: "!=", value: "x" },
          { key: "c", target: "lease", op: "=", lease: "0" },
        ],
        success: [
          { put: { key: "a", value: "b" } },
          { txn: { success: [{ range: { key: "a" } }] } },
        ],
        failure: [{ delete: { prefix: "a" } }, { append: { prefix: "q", value: "" } }],
      },
      { success: [{ txn: { failure: [{ delete: { key: "a" } }] } }] },
      { success: [{ push: { name: "q", value: "a" } }, { ack: { name: "q", token: 1 } }] },
      { success: [{ draw: { name: "s" } }], heldBy: { queue: "q", token: 1 } },
      {},
    ],
    [{ success: [{ txn: { failure: [{ delete: { kye: "a" } }] } }] }],
  ],
  "watch.start": [[{ key: "a" }, { prefix: "a", kinds: ["put"] }], [{ prefix: "a", kinds: [] }]],
  "lease.grant": [
    [
      { ttlMs: 15000, owner: "me", labels: { host: "a", "k8s.io/pod": "p" }, stamp: 4 },
      { ttlMs: 1000, labels: { host: "a" } },
    ],
    [{ ttlMs: 999 }, { ttlMs: 1000, lease: "0a" }, { ttlMs: 1000, labels: { "": "a" } }],
  ],
  "lease.keepalive": [
    [
      { leases: ["6a1f", "7fffffffffffffff"], stamp: 4 },
      { lease: "a" },
      { leases: ["a", "b"], stamp: 7 },
    ],
    [{ leases: [] }, {}],
  ],
  "lease.lengthen": [
    [{ lease: "a", ttlMs: 3_600_000 }],
    [{ lease: "a" }, { lease: "a", ttlMs: 86_400_001 }],
  ],
  "lease.revoke": [[{ lease: "a" }], [{ lease: "A" }]],
  "lease.get": [[{ lease: "a" }], [{}]],
  "lease.list": [[{}, { limit: 5 }], [{ limit: 0 }]],
  "lock.acquire": [
    [
      { name: "jobs/42", ttlMs: 15000, waitMs: -1, mode: "exclusive", position: true },
      { name: "a", ttlMs: 1000, waitMs: -1, pollMs: 10, minRemainingMs: 5 },
      { nameBase64: "/w==", lease: "a", mode: "shared", actor: "t" },
      { names: ["a", "b"], lease: "a" },
      { namesBase64: ["/w=="], lease: "a" },
      { name: "a", lease: "a", permits: 1_000_000 },
    ],
    [
      { name: "a", lease: "a", mode: "exclusiv" },
      { name: "a", lease: "a", permits: 0 },
      { names: [], lease: "a" },
      { names: ["a", "a"], lease: "a" },
      { name: "a", ttlMs: 1000, waitMs: -2 },
    ],
  ],
  "lock.wait": [
    [{ key: "a/6a1f" }, { key: "a/6a1f", waitMs: 0, minRemainingMs: 5, position: true }],
    [{}, { key: "a/6a1f", pollMs: 5 }],
  ],
  "lock.release": [
    [{ key: "a/1", toKey: "a/2" }, { name: "a", token: 1 }, { keyBase64: "/w==" }],
    [{ name: "a" }, { key: "a/1", name: "a", token: 1 }],
  ],
  "lock.check": [[{ key: "a/1" }], [{ name: "a", token: 0 }]],
  "lock.inspect": [[{ name: "a", limit: 3 }], [{ name: "" }]],
  "lock.list": [
    [{ prefix: "a", after: "b", owner: "c" }, { orderBy: "wait" }],
    [{ limit: 10_001 }],
  ],
  "lock.annotate": [
    [
      { name: "jobs/42", token: 118, progress: "3 of 7" },
      { key: "a/1", progress: "x".repeat(1024) },
    ],
    [{ key: "a/1" }, { key: "a/1", progress: "x".repeat(1025) }],
  ],
  "lock.yield": [
    [{ name: "a" }, { name: "a", token: 1, graceMs: 5, by: "b", why: "c", toKey: "a/2" }],
    [{ graceMs: 5 }, { name: "a", graceMs: 86_400_001 }],
  ],
  "lock.break": [
    [
      { key: "a/1", force: true },
      { name: "a", token: 1, by: "b", why: "c" },
    ],
    [{ name: "a" }, { key: "a/1", graceMs: 5 }],
  ],
  "lock.configure": [
    [{ name: "a" }, { name: "a", permits: 0, lockDelayMs: 86_400_000, maxHoldMs: 0 }],
    [{ name: "a", lockDelayMs: 86_400_001 }, { permits: 3 }],
  ],
  "slot.claim": [
    [{ job: "a", slot: 0, ttlMs: 1000, onAbandon: "close", lateMs: 0 }],
    [
      { job: "a", ttlMs: 1000 },
      { job: "a", slot: 1, ttlMs: 1000, onAbandon: "open" },
    ],
  ],
  "slot.finish": [
    [
      { key: "a/1/2", outcome: "done", note: "b" },
      { name: "a", token: 1, outcome: "failed" },
    ],
    [{ key: "a/1/2" }, { key: "a/1/2", outcome: "abandoned" }],
  ],
  "slot.list": [
    [{ job: "a" }, { job: "a", before: 0, limit: 1 }],
    [{}, { job: "a", limit: 0 }],
  ],
  "slot.jobs": [
    [
      {},
      { prefix: "a", after: "b", limit: 5 },
      { prefix: "a".repeat(300), after: "a".repeat(301) },
      { afterBase64: "/w==" },
    ],
    [{ limit: 0 }],
  ],
  "slot.forget": [[{ job: "a" }], [{}, { job: "" }]],
  "job.define": [
    [
      { job: "a", cron: "0 3 * * 1-5", tz: "Europe/Berlin", overlap: "wait", retries: 2 },
      { job: "a", everyMs: 60_000, ifAbsent: true },
    ],
    [{ everyMs: 1000 }, { job: "a", everyMs: 999 }, { job: "a", everyMs: 1000, retries: 101 }],
  ],
  "job.report": [
    [{ job: "a", lease: "a", everyMs: 60_000, fingerprint: "f" }],
    [
      { job: "a", everyMs: 60_000 },
      { job: "a", lease: "a", everyMs: 60_000, fingerprint: "f".repeat(65) },
    ],
  ],
  "job.claim": [[{ job: "a", ttlMs: 1000, waitMs: -1 }], [{ job: "a", ttlMs: 999 }]],
  "job.get": [[{ job: "a", runs: 20 }], [{}, { job: "a", runs: 21 }]],
  "job.list": [[{}, { prefix: "a".repeat(300), limit: 1, runs: 0 }], [{ limit: 0 }]],
  "job.runs": [[{ job: "a", before: 5, limit: 1 }], [{}]],
  "job.pause": [[{ job: "a", by: "b", why: "c", ifNoWorker: true }], [{ job: "" }]],
  "job.resume": [[{ job: "a" }], [{}]],
  "job.run": [[{ job: "a" }], [{}]],
  "job.request": [
    [
      { job: "a", slot: 5, by: "b" },
      { job: "a", slots: [5, 6] },
      { job: "a", fromMs: 5, toMs: 6 },
    ],
    [{ slot: 5 }, { job: "a", slots: [] }, { job: "a", slots: Array(1001).fill(5) }],
  ],
  "job.preview": [[{ job: "a", fromMs: 5, toMs: 6 }], [{ job: "a" }]],
  "job.stop": [
    [
      { job: "a", slot: 5, by: "b", why: "c", graceMs: 0 },
      { job: "a", requested: true },
    ],
    [{}, { job: "a", graceMs: 86_400_001 }],
  ],
  "job.forget": [[{ job: "a" }], [{}]],
  "job.describe": [
    [{ job: "a" }, { job: "a", description: "d", source: "f:1", private: true }],
    [{}, { job: "a", description: "d".repeat(257) }],
  ],
  "job.attach": [
    [{ key: "a/1", command: "c", output: "o".repeat(16_384), truncated: true }],
    [{ output: "o" }, { key: "a/1", output: "o".repeat(16_385) }],
  ],
  "job.output": [[{ job: "a" }, { job: "a", slot: 5 }, { job: "a", failed: true }], [{}]],
  "election.campaign": [
    [{ name: "a", lease: "a", value: "b", waitMs: -1 }],
    [{ names: ["a"], lease: "a" }],
  ],
  "election.proclaim": [
    [
      { name: "e", token: 5, value: "me" },
      { key: "a/1", value: "b" },
    ],
    [{ key: "a/1" }],
  ],
  "election.resign": [
    [
      { name: "e", token: 5 },
      { key: "a/1", toKey: "a/2" },
    ],
    [{}],
  ],
  "election.leader": [[{ name: "a" }], [{}]],
  "election.observe": [[{ name: "a", from: 3 }], [{ name: "a", from: "3" }]],
  "partition.join": [
    [{ name: "p", count: 8192, lease: "a1", settleMs: 0 }],
    [
      { name: "p", count: 0, lease: "a1" },
      { name: "p", count: 8193, lease: "a1" },
      { name: "p", count: 1 },
    ],
  ],
  "partition.leave": [[{ name: "p", lease: "a1" }], [{ name: "p" }]],
  "partition.observe": [[{ name: "p", lease: "a1" }], [{ name: "p", lease: "a1", from: 3 }]],
  "partition.list": [[{}, { prefix: "p", after: "p1", limit: 5 }], [{ limit: 0 }]],
  "partition.inspect": [[{ name: "p" }], [{}]],
  "partition.forget": [[{ name: "p" }], [{ name: "" }]],
  "queue.push": [
    [
      { name: "q", value: "a", group: "g", delayMs: 5, dedupeKey: "k", dedupeMs: 0 },
      { name: "q", items: [{ value: "a" }, { valueBase64: "/w==" }] },
    ],
    [{ name: "q" }, { name: "q", items: [] }, { name: "q", value: "a", delay: 5 }],
  ],
  "queue.claim": [
    [
      { name: "orders", ttlMs: 15000, limit: 5, waitMs: -1, owner: "me" },
      { name: "q", ttlMs: 1000, limit: 100, waitMs: -1 },
      { name: "q", lease: "a" },
    ],
    [
      { name: "q", ttlMs: 1000, limit: 101 },
      { name: "q", ttlMs: 999 },
    ],
  ],
  "queue.extend": [[{ name: "q", token: 1 }], [{ name: "q" }]],
  "queue.ack": [
    [
      { name: "q", token: 1 },
      { name: "q", token: 1, put: [{ key: "a", valueBase64: "/w==" }] },
    ],
    [
      { name: "q", token: 0 },
      { name: "q", token: 1, put: [] },
    ],
  ],
  "queue.nack": [
    [
      { name: "orders", token: 815, outcome: "retry", delayMs: 5000, error: "no" },
      { name: "q", token: 1 },
      { name: "q", token: 1, outcome: "dead", error: "bad" },
    ],
    [{ name: "q", token: 1, outcome: "lost" }],
  ],
  "queue.inspect": [[{ name: "q" }], [{}]],
  "queue.list": [[{}, { prefix: "a", after: "b", limit: 5 }], [{ limit: 0 }]],
  "queue.groups": [
    [{ name: "q" }, { name: "q", group: "g", limit: 5 }],
    [{ name: "q", group: "" }],
  ],
  "queue.items": [
    [
      { name: "q" },
      { name: "q", state: "dead", afterId: 7, group: "g" },
      { name: "q", state: "ready", newestFirst: true, cursor: "5-7" },
    ],
    [
      { name: "q", state: "done" },
      { name: "q", group: "" },
    ],
  ],
  "queue.requeue": [[{ name: "q" }, { name: "q", ids: [1] }], [{ name: "q", ids: [] }]],
  "queue.purge": [
    [
      { name: "q", state: "dead" },
      { name: "q", state: "waiting", includeDelayed: true, group: "g", beforeId: 7 },
      { name: "q", by: "ana", why: "tests" },
    ],
    [{ name: "q", ids: [0] }],
  ],
  "queue.find": [
    [
      { name: "q", dedupeKey: "k" },
      { name: "q", id: 7 },
    ],
    [
      { name: "q", id: 0 },
      { name: "q", dedupeKey: "" },
    ],
  ],
  "queue.cancel": [
    [{ name: "q", dedupeKey: "k", includeRunning: true }],
    [{ name: "q" }, { name: "q", dedupeKey: "" }],
  ],
  "queue.dropkeys": [
    [{ name: "q" }, { name: "q", by: "ana", why: "tests" }],
    [{}, { name: "" }],
  ],
  "queue.configure": [
    [{ name: "q", maxAttempts: 3, paused: true }],
    [{ name: "q", maxAttempts: 0 }, { maxAttempts: 3 }],
  ],
  "queue.tenants": [
    [{ name: "q" }, { name: "q", tenant: "t" }, { name: "q", after: "", limit: 5 }],
    [{ name: "q", tenant: "" }],
  ],
  "queue.configuretenants": [
    [
      { name: "q", label: "tenant", maxClaimed: 3, returnDelaysTenant: true },
      { name: "q", off: true },
    ],
    [
      { name: "q", label: "" },
      { name: "q", label: "tenant", maxClamed: 3 },
      { name: "q", tenant: "t", maxClaimed: 3 },
    ],
  ],
  "queue.limittenant": [
    [{ name: "q", tenant: "t", rateLimit: 10, rateWindowMs: 1_000, paused: true, why: "unpaid" }],
    [
      { name: "q", maxClaimed: 3 },
      { name: "q", tenant: "", paused: true },
    ],
  ],
  "sequence.next": [
    [{ name: "s" }, { name: "s", count: 10 }, { name: "s", item: { queue: "q", token: 1 } }],
    [
      { name: "s", count: 0 },
      { name: "s", item: { queue: "q" } },
    ],
  ],
  "sequence.get": [[{ name: "s" }], [{}]],
  "sequence.list": [[{}, { prefix: "a", after: "b", limit: 5 }], [{ limit: 0 }]],
  "sequence.set": [[{ name: "s", nextNumber: 5 }], [{ name: "s", nextNumber: 0 }]],
  "sequence.drop": [[{ name: "s", nextNumber: 5 }], [{ name: "s" }]],
  "namespace.inspect": [[{}], [{ prefix: "a/" }]],
  "namespace.clear": [
    [{}, { force: true, cursor: "0.0.0." }],
    [{ force: "yes" }, { cursor: "" }],
  ],
  "sequence.dropkeys": [
    [{ name: "s" }, { name: "s", by: "ana", why: "tests" }],
    [{}, { name: "" }],
  ],
  "recovery.get": [[{}], [{ name: "a" }]],
  "recovery.update": [
    [{ quietMs: 0 }, { releaseSequences: true, by: "ana", why: "all are set" }],
    [{ quietMs: -1 }, { releaseSequences: "yes" }],
  ],
  "election.list": [[{}, { prefix: "a", after: "b", limit: 5 }], [{ limit: 0 }]],
  "client.list": [
    [{}, { name: "a", search: "b", after: "6a1f", limit: 5 }],
    [{ name: "" }, { limit: 1_001 }],
  ],
  "diagnosis.list": [[{}, { limit: 5 }], [{ limit: 0 }]],
  "diagnosis.explain": [
    [{ name: "a" }, { nameBase64: "/w==" }],
    [{}, { name: "" }],
  ],
  "diagnosis.find": [[{ text: "a", limit: 5 }], [{}, { text: "" }]],
  "diagnosis.mutes": [[{}, { after: "a", limit: 5 }], [{ limit: 0 }]],
  "diagnosis.expectations": [[{ kind: "lock" }, { kind: "queue", after: "a", limit: 5 }], [{}]],
  "diagnosis.history": [[{}, { name: "a", limit: 5 }], [{ limit: 0 }]],
  "diagnosis.expect": [
    [
      { kind: "lock", name: "a", permanent: true },
      { kind: "queue", name: "a", holdMs: 1, waitMs: 1 },
    ],
    [{ kind: "job", name: "a" }],
  ],
  "diagnosis.mute": [
    [{ kind: "job", name: "a", code: "run-late", forMs: 1, why: "retired" }],
    [{ kind: "job", name: "a", forMs: 1 }],
  ],
  "diagnosis.unmute": [[{ kind: "lock", name: "a" }], [{ name: "a" }]],
  "live.next": [
    [
      { reads: [{ operation: "lock.list", params: { orderBy: "wait" }, version: "a" }] },
      { reads: [{ operation: "diagnosis.list", params: {} }] },
    ],
    [
      { reads: [] },
      { reads: [{ operation: "kv.put", params: { key: "a", value: "b" } }] },
      { reads: [{ operation: "lock.list", params: { orderBy: "age" } }] },
    ],
  ],
  "activity.lock": [[{ name: "a" }], [{}]],
  "activity.queue": [[{ name: "q" }], [{ name: "" }]],
  "cluster.status": [[{}], [{ a: 1 }]],
  "cluster.members": [[{}], [{ a: 1 }]],
  "cluster.add": [
    [
      { name: "n4", peerUrls: ["http://10.0.0.4:2380", "http://[fd00::4]:2380"] },
      { name: "n4", peerUrls: ["http://10.0.0.4:2380"] },
    ],
    [{ name: "n4", peerUrls: ["10.0.0.4"] }],
  ],
  "cluster.promote": [[{ member: "n4", replacing: "n1" }], [{ replacing: "n1" }]],
  "cluster.remove": [[{ member: "n4" }], [{}]],
  "cluster.update": [
    [
      { member: "n4", peerUrls: ["http://n4:2380"] },
      { member: "n4", standby: true },
    ],
    [{ standby: true }, { member: "n4", peerUrls: [] }],
  ],
  "cluster.transfer": [[{}, { to: "n4" }], [{ to: "" }]],
  "cluster.releases": [[{}], [{ a: 1 }]],
  "cluster.finalize": [
    [{}, { to: 10 }],
    [{ a: 1 }, { to: 0 }],
  ],
  "auth.status": [[{}], [{ a: 1 }]],
  "auth.whoami": [[{}], [{ a: 1 }]],
  "auth.login": [[{ user: "ana", password: "p" }], [{ user: "ana" }]],
  "auth.logout": [[{}], [{ a: 1 }]],
  "auth.configure": [[{ mode: "report" }], [{}, { mode: "strict" }]],
  "user.add": [
    [{ user: "ana" }, { user: "ana", password: "p" }],
    [{ password: "p" }, { user: "" }],
  ],
  "user.password": [[{ user: "ana", password: "p" }], [{ user: "ana", password: "" }]],
  "user.remove": [[{ user: "ana" }], [{}]],
  "user.grant": [[{ user: "ana", role: "ops" }], [{ user: "ana" }]],
  "user.revoke": [[{ user: "ana", role: "ops" }], [{ role: "ops" }]],
  "user.get": [[{ user: "ana" }], [{}]],
  "user.list": [[{}, { afterName: "ana", limit: 5 }], [{ limit: 0 }]],
  "role.add": [[{ role: "ops" }], [{}]],
  "role.remove": [[{ role: "ops" }], [{ role: "" }]],
  "role.grant": [
    [
      { role: "ops", verbs: ["read", "lock"], prefix: "jobs/" },
      { role: "ops", verbs: ["write"], keyBase64: "/w==", toEnd: true },
    ],
    [
      { role: "ops", verbs: [], prefix: "jobs/" },
      { role: "ops", verbs: ["admin"], prefix: "jobs/" },
    ],
  ],
  "role.revoke": [
    [
      { role: "ops", prefix: "jobs/" },
      { role: "ops", key: "a", rangeEnd: "b" },
    ],
    [{ key: "a" }],
  ],
  "role.get": [[{ role: "ops" }], [{}]],
  "role.list": [[{}, { limit: 5 }], [{ limit: 10_001 }]],
  "token.create": [
    [{}, { user: "ana", label: "ci", ttlMs: 86_400_000 }],
    [{ ttlMs: 5 }, { user: "" }],
  ],
  "token.revoke": [[{ id: 17 }], [{ id: 0 }, {}]],
  "token.list": [[{}, { user: "ana" }], [{ user: "" }]],
};

/** Whether the example reaches the coordinator unchanged, because it has no field in Base64. */
export const isPlain = (example: object): boolean => !JSON.stringify(example).includes("Base64");
