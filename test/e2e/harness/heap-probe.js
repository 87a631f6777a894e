// Loaded into a node by test/e2e/node-work.test.ts: answers how much of the heap is in use. For
// "survivors", it first collects the young generation twice, which promotes what is left.
process.on("message", question => {
  if (question === "survivors") for (let i = 0; i < 2; i += 1) globalThis.gc({ type: "minor" });
  process.send(process.memoryUsage().heapUsed);
});
process.channel.unref();
