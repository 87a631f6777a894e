/** The platform of Node, over loopback. */
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { nodePlatform } from "../../clients/typescript/node/platform.js";

const open: { destroy(): void }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.destroy();
});

/** Both ends of one connection. */
async function pair(): Promise<readonly [Socket, Socket]> {
  const server = createServer();
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const far = once(server, "connection") as Promise<[Socket]>;
  const near = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = await far;
  server.close();
  open.push(near, socket);
  return [near, socket];
}

test("an overdue timer fires after arrived data was read", async () => {
  const [near, far] = await pair();
  const order: string[] = [];
  near.on("data", () => order.push("data"));
  await new Promise<void>(resolve => {
    // In a callback of the check phase: the next phase is that of the timers.
    setImmediate(() => {
      nodePlatform.after(5, () => {
        order.push("timer");
        resolve();
      });
      far.write("answer");
      const until = performance.now() + 20;
      while (performance.now() < until);
    });
  });
  expect(order).toEqual(["data", "timer"]);
});

test("it reports a TCP connection before the node has answered the handshake", async () => {
  const server = createServer(socket => open.push(socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/v1/ws`;
  const events = { onReached: vi.fn(), onOpen: vi.fn(), onFrame: vi.fn(), onClose: vi.fn() };
  const wire = nodePlatform.dial(url, events);
  open.push({ destroy: wire.close }, { destroy: () => server.close() });
  await vi.waitUntil(() => events.onReached.mock.calls.length > 0, { timeout: 20_000 });
  expect(events.onOpen).not.toHaveBeenCalled();
});

test("its default owner identifies this process to waiting clients", () => {
  expect(nodePlatform.owner?.()).toMatch(new RegExp(`^.+@.+:${process.pid}$`));
});

test("a timer that is cancelled while it is overdue never fires", async () => {
  const fired = await new Promise<boolean>(resolve => {
    const cancel = nodePlatform.after(1, () => resolve(true));
    // Set later, so it fires later in the same phase, before the callback that the first one
    // deferred.
    setTimeout(() => {
      cancel();
      setImmediate(() => setImmediate(() => resolve(false)));
    }, 1);
    const until = performance.now() + 5;
    while (performance.now() < until);
  });
  expect(fired).toBe(false);
});

test("a test that fakes its own timers does not stop the client's", async () => {
  vi.useFakeTimers();
  try {
    await new Promise<void>(resolve => nodePlatform.schedule(resolve));
    await new Promise<void>(resolve => {
      nodePlatform.after(1, resolve);
    });
    const beforeMs = nodePlatform.wallMs();
    vi.setSystemTime(beforeMs + 1e9);
    expect(nodePlatform.wallMs()).toBeLessThan(beforeMs + 1e8);
  } finally {
    vi.useRealTimers();
  }
});

test("nor if it did so before the client was loaded, as Jest can", async () => {
  vi.useFakeTimers();
  vi.resetModules();
  try {
    const loaded = await import("../../clients/typescript/node/platform.js");
    await new Promise<void>(resolve => loaded.nodePlatform.schedule(resolve));
  } finally {
    vi.useRealTimers();
  }
});

test("timers do not inherit the async context of their caller", async () => {
  const request = new AsyncLocalStorage<string>();
  const seen = request.run("A", () => [
    new Promise(resolve => nodePlatform.after(0, () => resolve(request.getStore()))),
    new Promise(resolve => nodePlatform.schedule(() => resolve(request.getStore()))),
  ]);
  expect(await Promise.all(seen)).toEqual([undefined, undefined]);
});
