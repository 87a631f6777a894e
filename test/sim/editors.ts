/**
 * A workload that mixes large writes and waits on one connection. Some tasks save drafts, while
 * other tasks request the lock of a document, and write the document under that lock.
 */
import type { SimClient } from "./client.js";
import { guardedWrite, tolerateLockErrors } from "./lock-kinds.js";
import { EXPENSIVE_BYTES, sizeNear } from "./value-sizes.js";
import { pick, tolerate, type Work, type Workload } from "./work.js";

const DOCUMENTS = ["document/a", "document/b"];

export const editors: Workload = async (me, work) => {
  while (!work.isOver()) {
    // Without a lease, the client would hold its lock requests back until the drafts are written.
    await edit(me, work);
    const drafts = Array.from({ length: 4 + me.random.below(4) }, () => saveDraft(me, work));
    const edits = Array.from({ length: 3 + me.random.below(8) }, () => edit(me, work));
    await Promise.all([...drafts, ...edits]);
    if (!work.isOver()) await me.sleep(me.random.below(3_000));
  }
};

async function saveDraft(me: SimClient, work: Work): Promise<void> {
  const { truth } = me.cluster;
  const value = `once:${me.name}:${work.nextNumber()}`.padEnd(sizeNear(EXPENSIVE_BYTES, me.random));
  const askedAt = truth.revision;
  try {
    const { revision } = await me.client.kv.put("draft", value);
    truth.keys.acknowledged("draft", value, revision, askedAt);
  } catch (error) {
    tolerate(error, work, value, me);
  }
}

async function edit(me: SimClient, work: Work): Promise<void> {
  try {
    const held = await me.client.lock(pick(me, DOCUMENTS)).acquire();
    const forget = me.believe(held);
    await guardedWrite(held, me, work);
    await me.release(held).finally(forget);
    work.count("document edited");
  } catch (error) {
    tolerateLockErrors(error, me, work);
  }
}
