/** What people see and do who run a program in a terminal: Ctrl-C, and a wait without a word. */
import { EventEmitter } from "node:events";
import { afterEach, expect, test, vi } from "vitest";
import { closeAtSignals } from "../../clients/typescript/node/close-at-signals.js";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

/** A process that notes how it ends. */
class FakeProcess extends EventEmitter {
  pid = 7;
  readonly ended: unknown[] = [];
  exit(code: number): void {
    this.ended.push(code);
  }
  kill(pid: number, signal?: string | number): true {
    // The default action of a signal applies only where nobody listens, and never to process 1.
    if (pid !== 1 && this.listenerCount(String(signal)) === 0) this.ended.push([pid, signal]);
    return true;
  }
}

test("a signal closes all clients that want it, and then ends the process", async () => {
  cluster = new Cluster();
  const source = new FakeProcess();
  const clients = [cluster.connect(), cluster.connect()];
  for (const client of clients) {
    closeAtSignals(client, source);
    await cluster.outcome(client.lock("x").acquire());
  }
  source.emit("SIGINT", "SIGINT");
  expect(source.ended).toEqual([]);
  await cluster.settle();
  expect(cluster.node.of("lease.revoke").map(({ params }) => params.lease)).toEqual(["a1", "a2"]);
  expect(source.ended).toEqual([[7, "SIGINT"]]);
});

test("process 1, which cannot kill itself, exits once its clients are closed", async () => {
  cluster = new Cluster();
  const source = new FakeProcess();
  source.pid = 1;
  const client = cluster.connect();
  closeAtSignals(client, source);
  await cluster.outcome(client.lock("x").acquire());
  source.emit("SIGTERM", "SIGTERM");
  expect(source.ended).toEqual([]);
  await cluster.settle();
  expect([client.state, source.ended]).toEqual(["closed", [143]]);
});

test("a program that handles the signal itself keeps its locks until it closes the client", async () => {
  cluster = new Cluster();
  const source = new FakeProcess();
  const client = cluster.connect();
  await cluster.outcome(client.lock("x").acquire());
  let handled = 0;
  source.once("SIGTERM", () => {
    handled += 1;
  });
  closeAtSignals(client, source);
  source.emit("SIGTERM", "SIGTERM");
  await cluster.settle();
  expect([handled, client.state]).toEqual([1, "ready"]);
  void client.close();
  await cluster.settle();
  expect(source.eventNames()).toEqual([]);
});

test("a signal ends a process with the package signal-exit, and not before its clients are closed", async () => {
  cluster = new Cluster();
  const source = new FakeProcess();
  // As its version 3 does it: it ends the process if all listeners are its own. Version 4 may be in
  // use by the test runner itself.
  const emitter = "__signal_exit_emitter__";
  Reflect.set(process, emitter, { count: 1 });
  const signalExit = (signal: string): void => {
    if (source.listenerCount(signal) > 1) return;
    source.removeListener(signal, signalExit);
    source.kill(source.pid, signal);
  };
  source.on("SIGTERM", signalExit);
  try {
    const client = cluster.connect();
    closeAtSignals(client, source);
    await cluster.outcome(client.lock("x").acquire());
    source.emit("SIGTERM", "SIGTERM");
    expect(source.ended).toEqual([]);
    await cluster.settle();
    expect(client.state).toBe("closed");
    source.emit("SIGTERM", "SIGTERM");
    expect(source.ended).toEqual([[7, "SIGTERM"]]);
  } finally {
    Reflect.deleteProperty(process, emitter);
  }
});

test("two copies of the package do not leave the signal to each other", async () => {
  cluster = new Cluster();
  const source = new FakeProcess();
  vi.resetModules();
  const other = await import("../../clients/typescript/node/close-at-signals.js");
  expect(other.closeAtSignals).not.toBe(closeAtSignals);
  const clients = [cluster.connect(), cluster.connect()] as const;
  closeAtSignals(clients[0], source);
  other.closeAtSignals(clients[1], source);
  source.emit("SIGINT", "SIGINT");
  await cluster.settle();
  expect(clients.map(({ state }) => state)).toEqual(["closed", "closed"]);
  expect(source.ended).toEqual([[7, "SIGINT"]]);
});

test("after 2 s of waiting a terminal shows who holds the lock, and when they renewed it", async () => {
  cluster = new Cluster();
  const notices: string[] = [];
  const platform = { ...cluster.platform, notice: (message: string) => void notices.push(message) };
  Object.assign(cluster.platform, platform);
  cluster.scripts["lock.inspect"] = request =>
    request.ok({
      name: "job",
      holders: [{ key: "job/1", token: 1, lease: "b7", owner: "ana@web1:7", sinceMs: 61_000 }],
    });
  cluster.scripts["lease.get"] = request =>
    request.ok({ lease: "b7", ttlMs: 15_000, remainingMs: 4000 });
  const client = cluster.connect();
  await cluster.outcome(client.lock("free").acquire());
  cluster.scripts["lock.acquire"] = () => {};
  for (let n = 0; n < 10; n += 1) watchFate(client.lock("job").acquire());
  watchFate(client.lock("other").acquire({ onWaiting: () => {} }));
  await cluster.advance(1999);
  expect(notices).toEqual([]);
  await cluster.advance(100);
  expect(notices).toEqual([
    "waiting for the lock job: held by ana@web1:7 for 61 s, last renewed 11 s ago, expires in 4 s",
  ]);
});
