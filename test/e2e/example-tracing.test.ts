/** The tracing example, with OpenTelemetry's SDKs for all three languages. */
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../scripts/test/commands.js";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { Cluster } from "./harness/cluster.js";
import { PATIENT } from "./harness/workers.js";

test("one trace leads from a TypeScript producer to Python and Go workers, across a retry", async () => {
  const cluster = await Cluster.start();
  const hf = connect(cluster.endpoints, PATIENT);
  onTestFinished(() => hf.close().then(() => cluster.close()));
  const env = { ...GO_BUILD, HOLDFAST_ENDPOINTS: cluster.endpoints.join() };
  const outputOf = async (...words: string[]): Promise<string> => {
    const { ok, output } = await run(words, { env });
    expect(ok, output).toBe(true);
    return output;
  };

  // A push with labels waits until the node of a new cluster can store them.
  for (const endpoint of cluster.endpoints) {
    const client = connect(endpoint, PATIENT);
    await client
      .queue("start")
      .push(0, { labels: { a: "b" } })
      .finally(() => client.close());
  }

  const pushed = await outputOf(process.execPath, "examples/tracing/producer.js");
  const [, trace] = /pushed in trace (?!0{32})(\w{32})/.exec(pushed) ?? [];
  // The delay keeps a slow Python worker from claiming the retry before it stops.
  const queue = hf.queue("shipments");
  await queue.configure({ retryMs: 3_600_000, retryMaxMs: 3_600_000 });
  const python = await outputOf(pathOf("python"), "examples/tracing/worker.py");
  expect(python).toContain(`attempt 1 for acme in trace ${trace}`);

  for await (const { id } of queue.items()) await queue.requeue([id]);
  const go = await outputOf(pathOf("go"), "-C", "clients/go/holdfastotel", "run", "./example");
  expect(go).toContain(`attempt 2 for acme in trace ${trace}`);
});
