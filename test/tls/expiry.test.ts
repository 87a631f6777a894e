/** Connections of clients whose certificate expires while they are open. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import { afterAll, expect, test } from "vitest";
import { nodeEndOfTurn } from "../../src/server/ports/index.js";
import { socketHandshakes } from "../../src/transport/socket-handshakes.js";
import { TlsAcceptor } from "../../src/transport/tls.js";
import { Authority } from "./authority.js";

const DAY_MS = 86_400_000;
const authority = new Authority();
afterAll(() => authority.remove());

test("a connection ends when the client's certificate expires, and not before", async () => {
  const timers: { delayMs: number; run: () => void }[] = [];
  let wallMs = Date.now();
  const clock = {
    monotonicMs: () => performance.now(),
    wallMs: () => wallMs,
    after: (delayMs: number, run: () => void) => {
      timers.push({ delayMs, run });
      return () => {};
    },
  };
  const { cert, key } = authority.issue("node");
  const certificates = { cert, key, ca: authority.ca };
  const acceptor = new TlsAcceptor(
    { certificates, requiresClientCertificate: true },
    clock,
    socketHandshakes(clock, nodeEndOfTurn),
  );
  const served = new Promise<Socket>(resolve => acceptor.onDecrypted(resolve));
  const listener = createServer(socket => acceptor.accept(socket)).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address() as AddressInfo;
  const alice = authority.issue("alice");
  const options = { port, host: "127.0.0.1", ca: authority.ca, cert: alice.cert, key: alice.key };
  const client: TLSSocket = connect(options).on("error", () => {});
  try {
    const socket = await served;
    // It is valid for 35 days, and looked at each day.
    expect(timers.map(({ delayMs }) => delayMs)).toEqual([DAY_MS]);
    wallMs += DAY_MS;
    timers[0]?.run();
    expect(socket.destroyed).toBe(false);
    expect(timers).toHaveLength(2);
    wallMs += 35 * DAY_MS;
    timers[1]?.run();
    expect(socket.destroyed).toBe(true);
  } finally {
    client.destroy();
    listener.close();
  }
});
