/** Long etcd responses are encoded in steps, and must equal those that are encoded at once. */
import { expect, test } from "vitest";
import type { ApiContext } from "../../src/api/context.js";
import { ENCODED_PARTS, type RpcCall, type WithParts } from "../../src/etcd/grpc/method.js";
import { runSteps, type Steps, sorted } from "../../src/etcd/steps.js";
import { listingOf } from "../../src/etcd/v2/listing.js";
import { Tree } from "../../src/etcd/v2/tree.js";
import type { Backend } from "../../src/etcd/v3/backend.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import { Lists } from "../../src/etcd/v3/long-lists.js";
import type { Reply } from "../../src/etcd/v3/messages.js";
import { rangeReply } from "../../src/etcd/v3/range.js";
import { rev } from "./revisions.js";

/** An event loop that counts its iterations. */
class Loop {
  iterations = 0;
  readonly context = {
    endOfTurn: {
      schedule: (run: () => void) => {
        this.iterations += 1;
        queueMicrotask(run);
      },
    },
    input: { handle: (_source: unknown, run: () => void) => run() },
  } as unknown as ApiContext;

  run<Result>(steps: Steps<Result>): Promise<Result> {
    return runSteps(this.context, { isOver: false } as RpcCall, steps);
  }
}

const record = (key: string, value = "é") => ({
  key,
  value,
  createRevision: rev(2),
  modRevision: rev(3),
  version: 1,
});

/** A nested transaction with a short range, a long range, an empty range and large values. */
function response(lists: Lists | null): Reply<"TxnResponse"> {
  const range = (count: number, value?: string) => {
    const records = Array.from({ length: count }, (_, n) => record(`${n}`, value));
    return {
      response_range: rangeReply({ revision: rev(3) }, { records, count, more: false }, lists),
    };
  };
  const inner = { header: {}, responses: [range(10_001), range(0), range(3, "v".repeat(600_000))] };
  return {
    header: { revision: rev(3) },
    succeeded: false,
    responses: [range(2), { response_txn: inner }],
  };
}

test.each(["protobuf", "JSON"])("long lists in %s take many iterations", async encoding => {
  const [loop, lists, type] = [new Loop(), new Lists(), new MessageType("TxnResponse")];
  const call = (encoding === "JSON" ? {} : { encodePart: () => {} }) as unknown as RpcCall;
  const finished = await lists.finish(
    loop as unknown as Backend,
    call,
    "TxnResponse",
    response(lists),
  );
  const body = Buffer.concat((finished as WithParts)[ENCODED_PARTS] ?? []);
  const whole = response(null);
  const expected = encoding === "JSON" ? JSON.stringify(type.toJson(whole)) : type.encode(whole);
  expect(body.equals(Buffer.from(expected))).toBe(true);
  expect(loop.iterations).toBeGreaterThanOrEqual(14);
});

test("a sort in steps keeps the order of equal items", async () => {
  const loop = new Loop();
  const items = Array.from({ length: 12_345 }, (_, n) => n);
  const compare = (a: number, b: number): number => ((a * 7) % 100) - ((b * 7) % 100);
  expect((await loop.run(sorted(items, compare))).join()).toBe([...items].sort(compare).join());
  expect(loop.iterations).toBeGreaterThan(12);
});

test("a v2 directory is listed and encoded in steps", async () => {
  const [loop, tree] = [new Loop(), new Tree("/d", true)];
  for (let n = 0; n < 5_000; n++) tree.add(record(`/d/"nodes":[]${n % 3}/${n}`));
  const node = { dir: true, nodes: await loop.run(tree.nodes(() => ({}))) } as const;
  const listed = loop.iterations;
  const text = `${await loop.run(listingOf(node))}`;
  expect(text === `${JSON.stringify({ action: "get", node })}\n`).toBe(true);
  expect(node.nodes.flatMap(({ nodes = [] }) => nodes)).toHaveLength(5_000);
  expect(Math.min(listed, loop.iterations - listed)).toBeGreaterThanOrEqual(5);
});

test("the steps of a call stop when the call is over", async () => {
  const call = { isOver: false };
  let steps = 0;
  function* endless(): Steps<void> {
    for (; steps < 10; steps++) {
      call.isOver = steps === 2;
      yield;
    }
  }
  void runSteps(new Loop().context, call as RpcCall, endless());
  await new Promise(setImmediate);
  expect(steps).toBe(2);
});
