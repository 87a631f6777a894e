/**
 * Workloads of slow runs: valid requests that are expensive. They may be slow themselves, but must
 * not harm other clients.
 */
import type { OperationName, WireParamsOf } from "holdfast-protocol";
import type { SimClient } from "./client.js";
import { tolerate, type Work, type Workload } from "./work.js";

const PREFIX = "many/";
const KEYS = 120;
/** In one transaction. Each examines all keys. */
const SORTS = 100;
/** The most concurrent requests: together they must exceed the time that one event may take. */
const REQUESTS = 24;

const newest = { prefix: PREFIX, sortBy: "value", order: "descend", limit: 1 } as const;

/** Sorts all keys repeatedly: in reads of one node, and in transactions that all nodes apply. */
export const searches: Workload = async (me, work) => {
  const put = Array.from({ length: KEYS }, (_, at) => ({
    put: { key: `${PREFIX}${at}`, value: `${(at * 7) % KEYS}` },
  }));
  await tolerateLockErrors(me, work, "kv.txn", { success: put });
  while (!work.isOver()) {
    const writes = me.random.below(2) === 0;
    const sorts = Array.from({ length: SORTS }, () => ({ range: newest }));
    const note = { put: { key: `${PREFIX}0`, value: "0" } };
    const success = writes ? [...sorts, note] : sorts;
    const requests = Array.from({ length: 1 + me.random.below(REQUESTS) }, () =>
      tolerateLockErrors(me, work, "kv.txn", { success }),
    );
    await Promise.all(requests);
    work.count(writes ? "sorted by all nodes" : "sorted by one node");
    await me.sleep(me.random.below(1_000));
  }
};

/** How long one value occupies a link. */
const LARGE_MS = 200;

/** Writes large values, one after the other. */
export const hauls: Workload = async (me, work) => {
  const key = `large/${me.name}`;
  const bytes = me.cluster.drawn.linkBytesEachMs * LARGE_MS;
  while (!work.isOver()) {
    const value = `${work.nextNumber()}`.padEnd(bytes, "x");
    await tolerateLockErrors(me, work, "kv.put", { key, value });
    work.count("large value written");
    await me.sleep(me.random.below(50));
  }
};

async function tolerateLockErrors<Name extends OperationName>(
  me: SimClient,
  work: Work,
  operation: Name,
  params: WireParamsOf<Name>,
): Promise<void> {
  try {
    await me.client.call(operation, params);
  } catch (error) {
    tolerate(error, work, null, me);
  }
}
