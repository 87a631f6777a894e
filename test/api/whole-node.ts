/** The real API over a real node in this process, a cluster of one without a disk. */

import { expect } from "vitest";
import { restoreEntry } from "../../src/server/offline/restore-entry.js";
import { nodeClock, nodeEndOfTurn } from "../../src/server/ports/index.js";
import { logInMemory, startNode as startReplica } from "../fuzz/targets/one-node.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { IS_RESTORED } from "./revisions.js";

const REAL_TIME = { clock: nodeClock, endOfTurn: nodeEndOfTurn };

export interface WholeNode extends Omit<NodeUnderTest, "coordinator"> {
  /** A request to etcd's JSON gateway: its status and JSON, as numbers and texts. */
  // biome-ignore lint/suspicious/noExplicitAny: tests read responses of any shape.
  etcd(path: string, body: object): Promise<any>;
}

/** Resolves when it serves. */
export async function startWholeNode(): Promise<WholeNode> {
  const log = logInMemory(REAL_TIME);
  const replica = startReplica({ ...REAL_TIME, log });
  const node = await startNode({ coordinator: replica.coordinator });
  while ((await node.ask("GET", "/readyz")).status !== 200) {
    await new Promise(resolve => setImmediate(resolve));
  }
  if (IS_RESTORED) {
    log.append(restoreEntry({ quietMs: 0 }), null);
    // The revision jumps with the next entry.
    await node.ask("DELETE", "/v1/kv/absent");
    expect(`${replica.coordinator.status().revision}`).toHaveLength(16);
  }
  return {
    ...node,
    etcd: async (path, body) => {
      const { status, json } = await node.ask("POST", `/v3/${path}`, {
        body: JSON.stringify(body),
      });
      return { status, ...json };
    },
    stop: async () => {
      await node.stop();
      await new Promise<void>(resolve => replica.stop(resolve));
    },
  };
}
