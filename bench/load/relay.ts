/**
 * `node relay.js ONE_WAY_MS FROM:TO…` forwards each loopback port FROM to the port TO, and delays
 * both directions. It limits no bandwidth.
 */
import { connect, createServer, type Socket } from "node:net";

const [delay, ...routes] = process.argv.slice(2);
const oneWayMs = Number(delay);
const HOST = "127.0.0.1";

/** Node runs timers of the same duration in order, so the bytes keep their order. */
function forward(from: Socket, to: Socket): void {
  from.on("data", data => setTimeout(() => to.write(data), oneWayMs));
  from.on("close", () => setTimeout(() => to.destroy(), oneWayMs));
  // The `close` event follows.
  from.on("error", () => {});
}

for (const route of routes) {
  const [from, to = 0] = route.split(":").map(Number);
  createServer({ noDelay: true }, near => {
    const far = connect({ port: to, host: HOST, noDelay: true });
    forward(near, far);
    forward(far, near);
  }).listen(from, HOST);
}
