/** Pipelined requests: sent on one connection before the responses to earlier ones. */
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { API_LIMITS } from "../../src/api/limits.js";
import { nodeClock } from "../../src/server/ports/index.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

let node: NodeUnderTest;
beforeAll(async () => {
  const limits = { ...API_LIMITS, maxPendingPerConnection: 20, maxConnectionBacklogBytes: 30_000 };
  node = await startNode({ limits });
});
afterAll(() => node.stop());
beforeEach(() => {
  node.coordinator.calls.length = 0;
  node.coordinator.scripts["lock.acquire"] = () => {};
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: 8 });
});

const localWait = (headers = ""): string => {
  const body = '{"name":"a","ttlMs":15000,"waitMs":-1}';
  return `POST /v1/lock/acquire HTTP/1.1\r\nHost: localhost\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
};
const read = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

const UPGRADE =
  "GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n";

interface Line {
  readonly socket: Socket;
  text: string;
  ended: boolean;
}

/** Sends all requests in one piece. */
const send = (...requests: string[]): Line => sendTo(node, ...requests);

function sendTo({ port }: NodeUnderTest, ...requests: string[]): Line {
  const socket = connect(port, "127.0.0.1", () => socket.write(requests.join("")));
  const line: Line = { socket, text: "", ended: false };
  socket.on("data", chunk => {
    line.text += chunk;
  });
  socket.on("error", () => {});
  socket.on("close", () => {
    line.ended = true;
  });
  return line;
}

const counts = ({ text }: Line, ...needles: RegExp[]): number[] =>
  needles.map(needle => text.match(needle)?.length ?? 0);
const standings = () => node.coordinator.calls.map(({ connection }) => connection.closed);

test("an upgrade that is ignored loses nothing behind a response that is read slowly", async () => {
  const values = ["x".repeat(20_000_000), "y"];
  node.coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value: values.shift() });
  const line = send(read("/v1/kv/a"));
  line.socket.pause();
  await expect.poll(() => node.coordinator.calls.length).toBe(1);
  // With the next request Node pauses the socket. It resumes it when that one is answered.
  line.socket.write(read("/v1/kv/a") + UPGRADE + read("/version"));
  await node.ask("GET", "/version");
  line.socket.resume();
  await expect.poll(() => counts(line, /HTTP\/1\.1 \d/g)).toEqual([4]);
  line.socket.destroy();
});

describe("a client that disconnects", () => {
  // Responses are sent in order, but a disconnect must also be noticed for requests behind an
  // unanswered one.
  test("cancels all its waits, also those behind others, except the positions that it keeps", async () => {
    const { socket } = send(localWait(), localWait(), localWait("Idempotency-Key: k\r\n"));
    await expect.poll(() => node.coordinator.calls.length).toBe(3);
    expect(standings()).toEqual([null, null, null]);
    socket.destroy();
    await expect.poll(standings).toEqual(["abandoned", "abandoned", "kept"]);
  });

  // Between an upgrade and its handler Node listens for nothing on the socket.
  test("does not stop the node with a reset while an upgrade waits behind its requests", async () => {
    const { socket } = send(localWait(), UPGRADE);
    await expect.poll(() => node.coordinator.calls.length).toBe(1);
    socket.resetAndDestroy();
    await expect.poll(standings).toEqual(["abandoned"]);
  });

  test("leaves no stream behind", async () => {
    const { socket } = send(read("/v1/watch?key=a"));
    await expect.poll(() => node.coordinator.calls.length).toBe(1);
    socket.destroy();
    await expect.poll(standings).toEqual(["abandoned"]);
  });
});

test("a stream behind an unanswered request is refused: its events could not be read", async () => {
  const line = send(localWait(), read("/v1/watch?key=a"), read("/v1/election/observe?name=e"));
  await expect.poll(() => node.coordinator.calls.length).toBe(1);
  node.coordinator.lastCall.succeed({ token: 1 });
  await expect.poll(() => line.text.match(/"code":"INVALID_REQUEST"/g)?.length).toBe(2);
  expect(node.coordinator.calls.length).toBe(1);
  line.socket.destroy();
});

test("a stream is accepted on a connection whose earlier requests are answered", async () => {
  const line = send(read("/version"));
  await expect.poll(() => line.text).toContain('"protocol"');
  line.socket.write(read("/v1/watch?key=a"));
  await expect.poll(() => line.text).toContain("id: 8");
  line.socket.destroy();
});

// Over TLS, a client that does not pipeline can also overtake the report that a response was sent.
describe.each(["/v1/watch?key=a", "/v2/keys/a?wait=true"])("%s behind an unsent response", path => {
  async function behindUnsentResponse(to: NodeUnderTest): Promise<Line> {
    const value = "x".repeat(20_000_000);
    to.coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value });
    to.coordinator.scripts["watch.start"] = call => call.succeed({ revision: 8 });
    const line = sendTo(to, read("/v1/kv/a"));
    line.socket.pause();
    await expect.poll(() => to.coordinator.calls.length).toBe(1);
    line.socket.write(read(path));
    await to.ask("GET", "/version");
    expect(to.coordinator.calls).toHaveLength(1);
    return line;
  }
  const statuses = ({ text }: Line) => text.match(/(?<=HTTP\/1\.1 )\d+/g);

  test("starts once that response has been sent", async () => {
    const line = await behindUnsentResponse(node);
    line.socket.resume();
    await expect.poll(() => statuses(line)).toEqual(["200", "200"]);
    line.socket.destroy();
  });

  test("fails and never starts if the node stops first", async () => {
    // A busy machine may need longer to send the first response than a stopping node waits for it,
    // so the node's timers fire only once both responses have arrived.
    let releaseTimers = () => {};
    const released = new Promise<void>(resolve => {
      releaseTimers = resolve;
    });
    const after = (ms: number, fire: () => void) =>
      nodeClock.after(ms, () => void released.then(fire));
    const other = await startNode({ clock: { ...nodeClock, after } });
    const line = await behindUnsentResponse(other);
    const stopped = other.stop();
    await expect
      .poll(() => other.ask("GET", "/version").then(({ status }) => status, String))
      .not.toBe(200);
    line.socket.resume();
    await expect.poll(() => statuses(line)).toEqual(["200", expect.stringMatching(/^50/)]);
    releaseTimers();
    await stopped;
    expect(other.coordinator.calls).toHaveLength(1);
  });
});

test("one connection has a limited number of requests in progress", async () => {
  const line = send(...Array.from({ length: 25 }, () => localWait()));
  await expect.poll(() => node.coordinator.calls.length).toBe(20);
  for (const call of node.coordinator.calls) call.succeed({ token: 1 });
  await expect.poll(() => line.text.match(/"code":"TOO_MANY_REQUESTS"/g)?.length).toBe(5);
  line.socket.write(localWait());
  await expect.poll(() => node.coordinator.calls.length).toBe(21);
  line.socket.destroy();
});

describe("unsent responses of a connection", () => {
  const value = "v".repeat(10_000);
  const put = "PUT /v1/kv/a?prev HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
  beforeEach(() => {
    node.coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value });
    node.coordinator.scripts["kv.put"] = call =>
      call.succeed({ key: "a", revision: 2, prev: { key: "a", value } });
  });
  const DONE = /HTTP\/1.1 20\d/g;
  const REFUSED = /"code":"TOO_MANY_REQUESTS".{0,300}"details":\{"limitBytes":30000\}/g;

  /** All requests but the first are answered, and no response can be sent yet. */
  async function behindWait(...requests: string[]): Promise<Line> {
    const line = send(localWait(), ...requests);
    await expect.poll(() => node.coordinator.calls.length).toBe(1 + requests.length);
    await new Promise(resolve => setImmediate(resolve));
    return line;
  }
  const wait = () => node.coordinator.calls.find(({ name }) => name === "lock.acquire");
  const letGo = (): void => wait()?.succeed({ token: 1 });

  test("lead to refused reads above a limit, and later ones are complete again", async () => {
    const line = await behindWait(...Array.from({ length: 10 }, () => read("/v1/kv/a")));
    letGo();
    await expect.poll(() => counts(line, DONE, REFUSED)).toEqual([4, 7]);
    for (let asked = 1; asked <= 10; asked += 1) {
      line.socket.write(read("/v1/kv/a"));
      await expect.poll(() => counts(line, DONE, REFUSED)).toEqual([4 + asked, 7]);
    }
    line.socket.destroy();
  });

  test("above twice the limit close it: the response to a write cannot be refused", async () => {
    const line = await behindWait(...Array.from({ length: 5 }, () => put));
    expect(line.ended).toBe(false);
    line.socket.write(put + put);
    await expect.poll(() => line.ended).toBe(true);
    expect(wait()?.connection.closed).toBe("abandoned");
    expect(line.text).toBe("");
    expect((await node.ask("GET", "/v1/kv/a")).status).toBe(200);
  });

  test("close it as well if they belong to streams of etcd's JSON gateway", async () => {
    const body = '{"create_request":{"key":"YQ=="}}';
    const watch = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    const line = await behindWait(...Array.from({ length: 10 }, () => watch));
    const change = {
      kind: "put",
      key: "a",
      createRevision: 3,
      modRevision: 13,
      version: 1,
    } as const;
    const changes = [{ ...change, value }];
    for (const { connection, context } of node.coordinator.calls)
      connection.push({ event: "watch", id: context.id ?? 0, revision: 13, changes });
    await expect.poll(() => line.ended).toBe(true);
  });

  test("do not close it if a single one is large", async () => {
    node.coordinator.scripts["kv.get"] = call =>
      call.succeed({ key: "a", value: value.repeat(10) });
    const line = await behindWait(read("/v1/kv/a"), read("/v1/kv/a"));
    letGo();
    await expect.poll(() => counts(line, DONE, REFUSED)).toEqual([2, 1]);
    line.socket.destroy();
  });

  test("count only their content: that of a HEAD is empty", async () => {
    const head = read("/v1/kv/a").replace("GET", "HEAD");
    const line = await behindWait(...Array.from({ length: 10 }, () => head));
    letGo();
    await expect.poll(() => counts(line, DONE, REFUSED)).toEqual([11, 0]);
    line.socket.destroy();
  });

  test("of a client that does not read are few, and it gets them when it reads", async () => {
    const large = { key: "a", value: "v".repeat(1_000_000) };
    node.coordinator.scripts["kv.get"] = call => call.succeed(large);
    const line = send();
    line.socket.pause();
    line.socket.write(read("/v1/kv/a").repeat(20));
    await expect.poll(() => node.coordinator.calls.length).toBe(20);
    await new Promise(resolve => setImmediate(resolve));
    line.socket.resume();
    const answers = (): number => counts(line, DONE, REFUSED).reduce((sum, one) => sum + one, 0);
    await expect.poll(answers).toBe(20);
    expect(counts(line, REFUSED)[0]).toBeGreaterThan(5);
    line.socket.destroy();
  });
});
