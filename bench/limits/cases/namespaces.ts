/** The cases for counting and emptying a namespace. */
import { HOUR_MS, padded, type World } from "../world.js";
import { type Cases, inState } from "./case.js";

const none = () => ({});
const name = (world: World): string => `cleared/${padded(world.unique(), 32)}`;

/** Other cases share the states, so a deletion gets a namespace of its own. */
async function fill(world: World): Promise<void> {
  await world.putAll(world.scaled(100_000), () => ({ key: name(world), value: "" }));
  await world.each("lock.acquire", 10, () => ({ name: name(world), ttlMs: HOUR_MS }));
}

export const NAMESPACE_CASES: Cases<"namespace"> = {
  "namespace.inspect": [
    inState("locks", "most locks", none, { namespace: "l" }),
    inState("names", "most queues", none, { namespace: "n" }),
  ],
  "namespace.clear": [
    inState("locks", "most locks in use", none, { namespace: "l", mayFail: true }),
    inState("empty", "most keys in a page", () => ({ force: true }), {
      namespace: "cleared",
      prepare: fill,
    }),
  ],
};
