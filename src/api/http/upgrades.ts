/**
 * Handles requests with an Upgrade header. A server may ignore the header (RFC 9110, section 7.8),
 * and clients that offer HTTP/2, such as `curl --http2` and Java's HttpClient, rely on that rule.
 * However, once an upgrade listener exists, Node stops parsing any connection that requests an
 * upgrade. Unless the request is for a WebSocket, this module therefore removes the header and
 * passes the request back to the server.
 */
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { Socket } from "node:net";
import type { FairInput } from "../../transport/fairness/input.js";
import { flowWhenRead } from "../../transport/internals/socket.js";
import type { InFlightRequests } from "./in-flight.js";
import { pathOf } from "./path.js";
import { sourceOf } from "./socket.js";

const isForWebSocket = ({ headers, url }: IncomingMessage): boolean =>
  headers.upgrade?.trim().toLowerCase() === "websocket" || pathOf(url ?? "") === "/v1/ws";

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["content-length"] !== undefined || headers["transfer-encoding"] !== undefined;

/**
 * Options for Node's `createServer`. Node 26 parses the body of an upgrade request itself, so such
 * a request cannot be passed back to the server. These options make Node ignore the Upgrade header
 * instead. Their drawback is that any requests pipelined after the upgrade request are lost. The
 * options are therefore not used with older versions of Node, which do not need them.
 */
export const UPGRADE_OPTIONS =
  Number.parseInt(process.versions.node, 10) < 25
    ? {}
    : {
        shouldUpgradeCallback: (request: IncomingMessage) =>
          isForWebSocket(request) || !hasBody(request),
      };

/**
 * Returns an emitter that stands in for `server` and emits only WebSocket upgrades. `http1` hands a
 * connection back to the HTTP/1.1 parser, without counting it as a new connection.
 */
export function webSocketUpgrades(
  server: Server,
  http1: (socket: Socket) => void,
  input: FairInput,
  inFlight: InFlightRequests,
): Server {
  const endpoint = createServer();
  server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
    // Node's HTTP server removes its `pause` and `resume` listeners only from native sockets. On
    // other sockets, the listeners would accumulate with each upgrade request.
    socket.removeAllListeners("pause").removeAllListeners("resume");
    afterEarlierRequests(request, input, inFlight, () => {
      if (isForWebSocket(request)) endpoint.emit("upgrade", request, socket, head);
      else {
        socket.unshift(Buffer.concat([Buffer.from(plainHead(request), "latin1"), head]));
        http1(socket);
      }
    });
  });
  return endpoint;
}

/**
 * Waits for earlier requests that are still queued or in flight, because the code that takes over
 * the socket does not know about those requests. The socket has no reader during the wait, so it is
 * paused to avoid losing data.
 */
function afterEarlierRequests(
  request: IncomingMessage,
  input: FairInput,
  inFlight: InFlightRequests,
  takeOver: () => void,
): void {
  const source = sourceOf(request);
  source.pause("upgrade", true);
  input.follow(source, () =>
    inFlight.whenIdle(request, () => {
      source.pause("input", false);
      source.pause("upgrade", false);
      flowWhenRead(request.socket);
      takeOver();
    }),
  );
}

const HOP_BY_HOP: ReadonlySet<string> = new Set(["upgrade", "http2-settings"]);

/** Rebuilds the request line and headers, without the headers that request another protocol. */
function plainHead({ method, url, httpVersion, rawHeaders }: IncomingMessage): string {
  let text = `${method} ${url} HTTP/${httpVersion}\r\n`;
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const value = rawHeaders[at + 1] ?? "";
    const lower = name.toLowerCase();
    if (HOP_BY_HOP.has(lower)) continue;
    text += `${name}: ${lower === "connection" ? withoutUpgrade(value) : value}\r\n`;
  }
  return `${text}\r\n`;
}

/**
 * Removes the upgrade options from a Connection header. If no option remains, returns `keep-alive`,
 * which is the default in HTTP/1.1.
 */
function withoutUpgrade(connection: string): string {
  const tokens = connection.split(",").map(token => token.trim());
  const kept = tokens.filter(token => !HOP_BY_HOP.has(token.toLowerCase()));
  return kept.length === 0 ? "keep-alive" : kept.join(", ");
}
