/** An Unlock or Resign that reaches the node after its client has given up and locked again. */
import { connect as connectHttp2, constants } from "node:http2";
import { connect, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { frame } from "../../src/etcd/grpc/frames.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import { FRAME, FRAME_HEADER_BYTES } from "../../src/transport/http2/protocol.js";
import { GrpcClient } from "./grpc-client.js";
import { startWholeNode, type WholeNode } from "./whole-node.js";

let node: WholeNode;
beforeAll(async () => {
  node = await startWholeNode();
});
afterAll(() => node.stop());

/** A connection to the node that can hold back the client's frames. */
class SlowLink extends Duplex {
  readonly #socket: Socket = connect(Number(new URL(node.url).port), "127.0.0.1").setNoDelay();
  #unparsed = Buffer.alloc(0);
  #held: Buffer[] = [];
  isHolding = false;

  constructor() {
    super({ read() {} });
    this.#socket.on("data", bytes => this.push(bytes)).on("error", () => {});
    onTestFinished(() => void this.#socket.destroy());
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    if (this.isHolding) this.#unparsed = Buffer.concat([this.#unparsed, bytes]);
    else this.#socket.write(bytes);
    while (this.#unparsed.length >= FRAME_HEADER_BYTES) {
      const size = FRAME_HEADER_BYTES + this.#unparsed.readUIntBE(0, 3);
      if (size > this.#unparsed.length) break;
      this.#held.push(this.#unparsed.subarray(0, size));
      this.#unparsed = this.#unparsed.subarray(size);
    }
    done();
  }

  count(type: number): number {
    return this.#held.filter(bytes => bytes[3] === type).length;
  }

  deliver(...types: number[]): void {
    const isMeant = (bytes: Buffer): boolean => types.includes(bytes[3]!);
    this.#socket.write(Buffer.concat(this.#held.filter(isMeant)));
    this.#held = this.#held.filter(bytes => !isMeant(bytes));
  }
}

describe.each([
  ["/v3lockpb.Lock/Unlock", "UnlockRequest", "lock/lock"],
  ["/v3electionpb.Election/Resign", "ResignRequest", "election/campaign"],
] as const)("%s", (path, typeName, enterPath) => {
  const type = new MessageType(typeName);

  async function acquire() {
    const { ID: lease } = await node.etcd("lease/grant", { TTL: 600 });
    const enter = () => node.etcd(enterPath, { name: btoa(`lock-${lease}`), lease });
    const { key, leader } = await enter();
    const isHeld = async () => "kvs" in (await node.etcd("kv/range", { key: key ?? leader.key }));
    return { enter, isHeld, request: type.fromJson(leader ? { leader } : { key }) };
  }

  test.each([
    ["follows the request later", false],
    ["is overtaken by the reply to a ping", true],
  ])("keeps the lease's next grant if the cancellation %s", async (_, isOvertaken) => {
    const { enter, isHeld, request } = await acquire();
    const link = new SlowLink();
    const session = connectHttp2(node.url, { createConnection: () => link });
    onTestFinished(() => session.destroy());
    await new Promise(resolve => session.once("localSettings", resolve));
    link.isHolding = true;
    const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
    const stream = session.request(headers).end(frame(type.encode(request)));
    await expect.poll(() => link.count(FRAME.data)).toBeGreaterThan(0);
    stream.close(constants.NGHTTP2_CANCEL);
    await expect.poll(() => link.count(FRAME.reset)).toBe(1);
    await enter();

    const reaction = () =>
      expect.poll(async () => link.count(FRAME.ping) > 0 || !(await isHeld())).toBe(true);
    link.deliver(FRAME.headers, FRAME.data);
    await reaction();
    if (isOvertaken) {
      link.deliver(FRAME.ping);
      await reaction();
    }
    link.deliver(FRAME.reset, FRAME.ping);
    link.isHolding = false;
    await new Promise(resolve => session.ping(resolve));
    // This write enters the log after any delete.
    await node.etcd("lease/grant", { TTL: 600 });
    expect(await isHeld()).toBe(true);
  });

  test("releases many locks at once on one connection", async () => {
    const grants = await Promise.all(Array.from({ length: 20 }, acquire));
    const client = new GrpcClient(node.url);
    onTestFinished(() => client.close());
    await Promise.all(grants.map(one => client.ask(path, [typeName, "JustHeader"], one.request)));
    expect(await Promise.all(grants.map(one => one.isHeld()))).not.toContain(true);
  });
});

describe("the JSON gateway", () => {
  function post(path: string, message: object): string {
    const body = JSON.stringify(message);
    const headers = `Host: ${new URL(node.url).host}\r\nContent-Length: ${body.length}`;
    return `POST /v3/${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`;
  }

  async function putOnNewSocket(key: string): Promise<Socket> {
    const socket = connect(Number(new URL(node.url).port), "127.0.0.1").setNoDelay();
    onTestFinished(() => void socket.destroy());
    socket.write(post("kv/put", { key }));
    await new Promise(resolve => socket.once("data", resolve));
    return socket;
  }

  test.each(["kv/deleterange", "lock/unlock"])("drops %s after a disconnect", async path => {
    const key = btoa(path);
    const socket = await putOnNewSocket(key);
    await new Promise(resolve => socket.end(post(path, { key })).once("close", resolve));
    await node.etcd("lease/grant", { TTL: 600 });
    expect(await node.etcd("kv/range", { key })).toHaveProperty("kvs");
  });

  test("applies a pipelined put after the delete", async () => {
    const key = btoa("pipelined");
    const socket = await putOnNewSocket(key);
    socket.write(post("kv/deleterange", { key }) + post("kv/put", { key, value: key }));
    const kvs = [{ value: key, version: "1" }];
    await expect.poll(() => node.etcd("kv/range", { key })).toMatchObject({ kvs });
  });
});
