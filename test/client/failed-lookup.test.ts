/** A lookup that fails is treated like a late lookup. */
import dns from "node:dns";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { WireEvents } from "../../clients/typescript/core/index.js";
import { type Dialled, lookupFor } from "../../clients/typescript/node/lookup.js";
import { nodePlatform } from "../../clients/typescript/node/platform.js";
import { Cluster, watchFate } from "./cluster.js";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Each lookup gets the next answer, which is an address or the code of an error. */
function answering(...answers: string[]) {
  type Done = (error: object | null, found?: object[]) => void;
  return vi.spyOn(dns, "lookup").mockImplementation(((_host: string, _how: object, done: Done) => {
    const answer = answers.shift() ?? "EAI_AGAIN";
    if (answer.startsWith("E")) setImmediate(done, { code: answer });
    else setImmediate(done, null, [{ address: answer, family: 4 }]);
  }) as never);
}

/** The lookups are never late, so only a failure can lead to an earlier address. */
const resolve = (name: string, isUrgent = true, dialled?: Dialled) =>
  new Promise(done => {
    const events: Partial<WireEvents> = {
      lookupLateAfterMs: 600_000,
      onLateLookup: known => (isUrgent ? known : []),
    };
    lookupFor(events as WireEvents, dialled)(name, {}, (error, address) =>
      done(error?.code ?? address),
    );
  });

const connection = (exposesToken = false, isClosed = false) => ({
  exposesToken,
  isClosed: vi.fn(() => isClosed),
  onOutdated: vi.fn(),
});

test("the earlier address is used only if it is urgent, even if the name is missing", async () => {
  answering("127.0.0.1", "EAI_AGAIN", "ENOTFOUND", "EAI_AGAIN", "ENOTFOUND");
  const results = [];
  for (const isUrgent of [true, false, false, true, true])
    results.push(await resolve("failing.test", isUrgent));
  expect(results).toEqual(["127.0.0.1", "EAI_AGAIN", "ENOTFOUND", "127.0.0.1", "127.0.0.1"]);
});

test("a missing name stops only the clients that expose a token, until it resolves again", async () => {
  const steps = [
    { answer: "127.0.0.1", exposesToken: true, result: "127.0.0.1" },
    { answer: "EAI_AGAIN", exposesToken: true, result: "127.0.0.1" },
    { answer: "ENOTFOUND", exposesToken: false, result: "127.0.0.1" },
    { answer: "EAI_AGAIN", exposesToken: true, result: "EAI_AGAIN" },
    { answer: "ENOTFOUND", exposesToken: true, result: "ENOTFOUND" },
    { answer: "EAI_AGAIN", exposesToken: false, result: "127.0.0.1" },
    { answer: "127.0.0.2", exposesToken: false, result: "127.0.0.2" },
    { answer: "EAI_AGAIN", exposesToken: true, result: "127.0.0.2" },
  ];
  answering(...steps.map(({ answer }) => answer));
  const results = [];
  for (const { exposesToken } of steps)
    results.push(await resolve("shared.test", true, connection(exposesToken, true)));
  expect(results).toEqual(steps.map(({ result }) => result));
});

let names = 0;
test.each([
  { scheme: "ws", sendsToken: false, verifies: "1", isDialled: true },
  { scheme: "ws", sendsToken: true, verifies: "1", isDialled: false },
  { scheme: "wss", sendsToken: true, verifies: "1", isDialled: true },
  { scheme: "wss", sendsToken: true, verifies: "0", isDialled: false },
])("the address of a missing name: %o", async ({ scheme, sendsToken, verifies, isDialled }) => {
  vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", verifies);
  vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const server = createServer(socket => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const name = `missing${names++}.test`;
  answering("127.0.0.1", "ENOTFOUND");
  await resolve(name);
  const onReached = vi.fn();
  await new Promise(onClose =>
    nodePlatform.dial(`${scheme}://${name}:${(server.address() as AddressInfo).port}`, {
      sendsToken,
      lookupLateAfterMs: 600_000,
      onLateLookup: known => known,
      onReached,
      onOpen: () => {},
      onFrame: () => {},
      onClose,
    }),
  );
  expect(onReached).toHaveBeenCalledTimes(isDialled ? 1 : 0);
});

test.each([
  ["no credentials", {}, false],
  ["an empty token", { token: async () => "\n" }, false],
  ["a token", { token: "t" }, true],
  ["a token function", { token: async () => "t" }, true],
  ["a password", { user: "u", password: "p" }, true],
])("a client with %s tells the platform whether it sends a token", async (_, options, sends) => {
  const cluster = new Cluster();
  const dial = vi.spyOn(cluster.platform, "dial");
  watchFate(cluster.connect(options).call("cluster.status", {}));
  await cluster.advance(10);
  expect(dial.mock.lastCall?.[1].sendsToken).toBe(sends);
  await cluster.close();
});

test("the lookup is repeated until an answer contradicts the address", async () => {
  const lookup = answering("127.0.0.1", "EAI_AGAIN", "ENOTFOUND", "127.0.0.2");
  const dialled = connection();
  await resolve("moved.test");
  expect(await resolve("moved.test", true, dialled)).toBe("127.0.0.1");
  await expect.poll(() => dialled.onOutdated.mock.calls).toHaveLength(1);
  expect(await resolve("moved.test")).toBe("127.0.0.2");
  expect(lookup).toHaveBeenCalledTimes(4);
});

test("the lookup is not repeated for a closed connection", async () => {
  const lookup = answering("127.0.0.1");
  const dialled = connection(false, true);
  await resolve("closed.test");
  await resolve("closed.test", true, dialled);
  await expect.poll(() => dialled.isClosed.mock.calls).toHaveLength(1);
  expect(lookup).toHaveBeenCalledTimes(2);
});
