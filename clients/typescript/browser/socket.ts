/**
 * Connections over the browser's own WebSocket. A browser does not tell a page why a handshake
 * failed, not even that the node answered 403. So after a failed handshake the client asks once
 * over HTTP (`refusal.ts`), before it reports the connection as closed.
 */
import type { Wire, WireEvents } from "../core/index.js";
import { whyRefused } from "./refusal.js";

const SUBPROTOCOL = "holdfast.v1.msgpack";

/**
 * URLs that have been opened before. The page is allowed to use them, so failures need no
 * diagnosis.
 */
const opened = new Set<string>();

export function dial(url: string, events: WireEvents): Wire {
  let socket: WebSocket;
  try {
    socket = new WebSocket(url, SUBPROTOCOL);
  } catch (error) {
    return neverWas(error, events);
  }
  let isOpened = false;
  let isGivenUp = false;
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    isOpened = true;
    opened.add(url);
    events.onOpen();
  };
  socket.onmessage = ({ data }) => events.onFrame(new Uint8Array(data as ArrayBuffer));
  socket.onclose = ({ reason }) => {
    if (isOpened) events.onClose(reason === "" ? "the connection was closed" : reason);
    else if (opened.has(url) || isGivenUp) events.onClose("unreachable");
    else void whyRefused(url).then(events.onClose);
  };
  return {
    send: frame => {
      if (socket.readyState === WebSocket.OPEN) socket.send(frame as Uint8Array<ArrayBuffer>);
    },
    close: () => {
      isGivenUp = true;
      socket.close();
    },
  };
}

/**
 * Reports a connection that the browser blocked, because of mixed content or the page's security
 * policy.
 */
function neverWas(error: unknown, events: WireEvents): Wire {
  const why = error instanceof Error ? error.message : String(error);
  // No callback may run within `dial`.
  queueMicrotask(() => events.onClose(`the browser blocked the connection: ${why}`));
  return { send: () => {}, close: () => {} };
}
