import { createServer, type Server } from "node:net";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { NetworkError } from "../../src/base/network.js";
import { createNetwork } from "../../src/server/network/index.js";
import { type Addresses, HostNames, type Lookup } from "../../src/server/network/names.js";

const LOOPBACK: Addresses = [{ address: "127.0.0.1", family: 4 }];
/** A port below the ephemeral range on which nothing listens. */
const CLOSED_PORT = 1;

let server: Server;
let port = 0;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  server = createServer(socket => socket.destroy());
  await new Promise<void>(resolve => server.listen(0, "127.0.0.1", resolve));
  port = (server.address() as { port: number }).port;
});

afterEach(() => {
  vi.useRealTimers();
  server.close();
});

const connect = (names: HostNames, to: number, timeoutMs: number): Promise<NetworkError | null> =>
  new Promise(resolve => {
    createNetwork(names).connect({ host: "n2", port: to }, timeoutMs, (error, connection) => {
      connection?.destroy();
      resolve(error);
    });
  });

describe("dialling a peer by its name", () => {
  test("the time limit does not include the name lookup", async () => {
    let answer = (): void => {};
    const names = new HostNames((_, found) => {
      answer = () => found(null, LOOPBACK);
    });
    const connected = connect(names, port, 1_000);
    vi.advanceTimersByTime(1_100);
    answer();
    expect(await connected).toBeNull();
  });

  test("the last good address is used if the name service is silent or fails", async () => {
    const answers: Lookup[] = [
      (_, found) => void setImmediate(found, null, LOOPBACK),
      (_, found) => void setImmediate(found, new Error("SERVFAIL"), []),
      () => {},
    ];
    const asked: string[] = [];
    const names = new HostNames((host, found) => {
      asked.push(host);
      answers[asked.length - 1]?.(host, found);
    });
    for (let i = 0; i < 4; i++) {
      const connected = connect(names, port, 1_000);
      if (i >= 2) vi.advanceTimersByTime(1_000);
      expect(await connected).toBeNull();
    }
    // The lookup without an answer is still pending: it is not started a second time in another
    // thread.
    expect(asked).toEqual(["n2", "n2", "n2"]);
  });

  test("an unknown name is reported as that", async () => {
    const names = new HostNames((_, found) => {
      const error = Object.assign(new Error("getaddrinfo ENOTFOUND n2"), { code: "ENOTFOUND" });
      setImmediate(found, error, []);
    });
    expect(await connect(names, port, 1_000)).toMatchObject({
      code: "UNREACHABLE",
      message: "looking up n2: getaddrinfo ENOTFOUND n2",
    });
  });

  // Only Linux has the address 127.0.0.2 by default.
  test.runIf(process.platform === "linux")(
    "a refusal by several addresses of one name has the message of each",
    async () => {
      const both: Addresses = [...LOOPBACK, { address: "127.0.0.2", family: 4 }];
      const names = new HostNames((_, found) => void setImmediate(found, null, both));
      const error = await connect(names, CLOSED_PORT, 5_000);
      expect(error?.message).toMatch(/ECONNREFUSED 127\.0\.0\.1:1, .*ECONNREFUSED 127\.0\.0\.2:1/);
    },
  );
});
