/** The cases for the diagnosis, the web UI's reads and the cluster's membership. */
import { LIMITS } from "holdfast-protocol";
import { LONG_NAME } from "../states.js";
import { HOUR_MS, padded, REMARK, TEXT, times } from "../world.js";
import { type Cases, inState } from "./case.js";
import { page } from "./keys.js";

/** A name that resembles every lock name in the state `locks`. */
const SIMILAR = `l/${padded("x", 32)}`;
const MUTED = { kind: "lock", name: LONG_NAME } as const;
/** The URLs are invalid in their last element, so the node never dials one of them. */
const peerUrls = [
  ...times(LIMITS.peerUrls - 1, n => `http://127.0.0.1:1/${padded(n, 250)}`),
  "invalid",
];
const MAY_FAIL = { mayFail: true } as const;

export const NODE_CASES: Cases<
  "diagnosis" | "client" | "live" | "activity" | "cluster" | "recovery"
> = {
  "diagnosis.list": [
    inState("locks", "most locks", () => ({ limit: 1_000 })),
    inState("names", "most queues", () => ({ limit: 1_000 })),
    inState("jobs", "most jobs", () => ({ limit: 1_000 })),
  ],
  "diagnosis.explain": [
    inState("locks", "most similar names", () => ({ name: SIMILAR })),
    inState("lines", "longest line", () => ({ name: "line" })),
    inState("lines", "most holders", () => ({ name: "shared" })),
    inState("items", "most items", () => ({ name: "q" })),
  ],
  "diagnosis.find": [
    inState("locks", "text that matches nothing", () => ({ text: "nx", limit: 100 })),
    inState("names", "text that matches nothing", () => ({ text: "nx", limit: 100 })),
  ],
  "diagnosis.history": [inState("locks", "longest page", () => ({ limit: 1_000 }))],
  "diagnosis.expect": [
    inState("small", "longest name", (_, n) => ({ ...MUTED, holdMs: HOUR_MS + n })),
  ],
  "diagnosis.mute": [
    inState("small", "longest name", () => ({ ...MUTED, forMs: HOUR_MS, why: REMARK, by: TEXT })),
  ],
  "diagnosis.mutes": [
    inState("small", "longest page", world => page(world), {
      async prepare(world) {
        await world.each("diagnosis.mute", world.scaled(999), n => ({
          ...MUTED,
          name: padded(n, LIMITS.nameBytes),
          forMs: HOUR_MS,
          why: REMARK,
          by: TEXT,
        }));
      },
    }),
  ],
  "diagnosis.expectations": [
    inState("small", "longest page", world => ({ kind: "lock", ...page(world) }), {
      async prepare(world) {
        await world.each(
          "diagnosis.expect",
          world.scaled(9_000),
          n => ({ kind: "lock", name: padded(n, LIMITS.nameBytes), holdMs: HOUR_MS }) as const,
        );
      },
    }),
  ],
  "diagnosis.unmute": [inState("small", "longest name", () => MUTED)],
  "client.list": [
    inState("leases", "search that matches nothing", () => ({ search: "nx", limit: 1 })),
    inState("timed locks", "most locks", () => ({ limit: 100 })),
    inState("lines", "longest line", world => ({ name: "line", ...page(world, 1_000) })),
  ],
  "live.next": [
    inState("locks", "most reads of the longest page", world => ({
      reads: times(16, () => ({ operation: "lock.list", params: page(world) }) as const),
    })),
  ],
  "activity.lock": [inState("lines", "longest line", () => ({ name: "line" }))],
  "activity.queue": [inState("items", "most items", () => ({ name: "q" }))],
  "cluster.status": [inState("leases", "most leases", () => ({}))],
  "cluster.members": [inState("small", "one member", () => ({}))],
  "cluster.add": [inState("small", "most URLs", () => ({ peerUrls }), MAY_FAIL)],
  "cluster.promote": [inState("small", "unknown member", () => ({ member: TEXT }), MAY_FAIL)],
  "cluster.remove": [inState("small", "unknown member", () => ({ member: TEXT }), MAY_FAIL)],
  "cluster.update": [inState("small", "most URLs", () => ({ member: TEXT, peerUrls }), MAY_FAIL)],
  "recovery.get": [inState("small", "no restore", () => ({}))],
  "recovery.update": [inState("small", "no restore", () => ({ quietMs: 0, by: TEXT }))],
  "cluster.releases": [inState("small", "no parameters", () => ({}))],
  "cluster.finalize": [inState("small", "nothing to finalize", () => ({}))],
  "cluster.transfer": [inState("small", "unknown member", () => ({ to: TEXT }), MAY_FAIL)],
};
