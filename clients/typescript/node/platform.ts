/** The Node platform: `performance.now()`, Node's timers, and WebSockets from `ws`. */
import { randomInt } from "node:crypto";
import type { Socket } from "node:net";
import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import { takePlainFrames } from "holdfast-protocol";
import { WebSocket } from "ws";
import type { Cancel, Platform, Wire, WireEvents } from "../core/index.js";
import { recycleFrame } from "../core/protocol/codec.js";
import { lookUpInAdvance, lookupFor } from "./lookup.js";
import { LONG_PAYLOAD_BYTES, writeMaskedFrame } from "./masked-frame.js";
import { defaultOwner } from "./owner.js";
import { randomId } from "./random-id.js";
import { reasonOf, refusalOf } from "./refusal.js";
import { scopes } from "./scopes.js";
import { sleptClock } from "./slept-clock.js";
import {
  connectionOptions,
  isVerifying,
  ownCertificateFailure,
  tlsFactsOf,
  tlsFailure,
} from "./tls.js";
import type { TlsOptions } from "./tls-options.js";

const SUBPROTOCOL = "holdfast.v1.msgpack";
const BINARY = { binary: true };
const MAX_FRAME_BYTES = 64 * 1024 * 1024;

/**
 * Use the real timers even in tests with fake timers, because the cluster runs in real time. Jest
 * may replace the global timers before this module is loaded.
 */
const { clearTimeout, setImmediate, setTimeout } = timers;
const wallMs = Date.now;

const NO_WIRE: Wire = { send: () => {}, close: () => {} };

interface Certificates {
  readonly options: TlsOptions;
  /**
   * True once a connection has used these certificates. Later failures are treated as temporary,
   * because the files may be in the middle of a renewal.
   */
  haveWorked: boolean;
}

function dial(url: string, events: WireEvents, tls: Certificates, reusesFrames: boolean): Wire {
  let certificates: ReturnType<typeof connectionOptions>;
  try {
    certificates = connectionOptions(tls.options);
  } catch (error) {
    setImmediate(() => events.onClose(`cannot load the certificates: ${(error as Error).message}`));
    return NO_WIRE;
  }
  const isVerified = url.startsWith("wss:") && isVerifying(process.env);
  const socket: WebSocket = new WebSocket(url, SUBPROTOCOL, {
    ...certificates,
    lookup: lookupFor(events, {
      exposesToken: events.sendsToken === true && !isVerified,
      isClosed: () => socket.readyState >= WebSocket.CLOSING,
      onOutdated: () => {
        failure = "the name no longer resolves to this address";
        socket.terminate();
      },
    }),
    perMessageDeflate: false,
    maxPayload: MAX_FRAME_BYTES,
    skipUTF8Validation: true,
    finishRequest: request => {
      request.once("socket", tcp => tcp.once("connect", () => events.onReached?.()));
      request.end();
    },
  });
  let failure = "the connection was closed";
  let isRefused = false;
  let isFinal = false;
  let stream: Socket | null = null;
  let bytesAtFrame = 0;
  socket.on("open", () => {
    tls.haveWorked = true;
    const options = { isMasked: false, maxBytes: MAX_FRAME_BYTES, concat: Buffer.concat };
    if (stream !== null) takePlainFrames(socket, stream, options);
    events.onOpen();
  });
  socket.on("upgrade", response => {
    stream = response.socket;
  });
  socket.on("message", data => {
    bytesAtFrame = stream?.bytesRead ?? 0;
    events.onFrame(data as Buffer);
  });
  socket.on("error", error => {
    const own = ownCertificateFailure(error);
    const nodeFailure = tlsFailure(error);
    isFinal = nodeFailure !== null || (own !== null && !tls.haveWorked);
    failure = own ?? nodeFailure ?? reasonOf(error);
  });
  socket.on("unexpected-response", (request, response) => {
    void refusalOf(response, url).then(({ reason, refusal }) => {
      isRefused = true;
      request.destroy();
      events.onClose(reason, refusal);
    });
  });
  socket.on("close", (_code, reason) => {
    if (isRefused) return;
    const refusal = { code: "UNAVAILABLE", message: failure };
    if (isFinal) events.onClose(failure, refusal);
    else events.onClose(reason.length > 0 ? reason.toString() : failure);
  });
  return {
    send: frame => {
      if (socket.readyState !== WebSocket.OPEN) return;
      // Without compression, `ws` writes each frame immediately, so both ways keep the order.
      if (stream === null || frame.length < LONG_PAYLOAD_BYTES) socket.send(frame, BINARY);
      else {
        writeMaskedFrame(stream, frame);
        if (reusesFrames) recycleFrame(frame);
      }
    },
    close: () => closeSocket(socket),
    get partialBytes() {
      return (stream?.bytesRead ?? 0) - bytesAtFrame;
    },
  };
}

/**
 * Closes the socket after sending any pending data. If the peer does not complete the closing
 * handshake, the socket is closed anyway.
 */
function closeSocket(socket: WebSocket): void {
  if (socket.readyState !== WebSocket.OPEN) {
    socket.terminate();
    return;
  }
  socket.close(1000);
  setTimeout(() => socket.terminate(), 1000).unref();
}

/**
 * Unlike Node, Deno runs both timers and immediates before it reads its sockets, so Deno needs a
 * second timer.
 */
const afterSocketsAreRead: (callback: () => void) => void =
  "deno" in process.versions
    ? callback => setTimeout(() => setImmediate(callback), 0)
    : callback => setImmediate(callback);

/**
 * Node runs overdue timers before it reads its sockets. After the event loop has been blocked, a
 * timeout could therefore fire although the response has arrived. To prevent such a timeout, this
 * function runs the callback only after the sockets have been read.
 */
function after(delayMs: number, callback: () => void): Cancel {
  let isCancelled = false;
  const timer = setTimeout(() => {
    afterSocketsAreRead(() => {
      if (!isCancelled) callback();
    });
  }, delayMs);
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

/** Returns the Node platform with these TLS options. */
export function platformWith(options: TlsOptions): Platform {
  const tls = { options, haveWorked: false };
  const tlsFacts = () => tlsFactsOf(options, process.env);
  return {
    ...nodePlatform,
    dial: (url, events) => scopes.empty(() => dial(url, events, tls, true)),
    hasTlsOptions: true,
    tlsFacts,
  };
}

/** Sockets and timers serve all callers, so they must not inherit the context of one caller. */
export const nodePlatform: Platform = {
  monotonicMs: () => performance.now(),
  wallMs,
  ...sleptClock(),
  scopes,
  after: (delayMs, callback) => scopes.empty(() => after(delayMs, callback)),
  schedule: callback => {
    scopes.empty(() => setImmediate(callback));
  },
  below: bound => randomInt(bound),
  randomId,
  dial: (url, events) =>
    scopes.empty(() => dial(url, events, { options: {}, haveWorked: false }, false)),
  prepareDial: url => scopes.empty(() => lookUpInAdvance(url)),
  owner: defaultOwner,
  ...(process.stderr.isTTY === true
    ? { notice: (message: string) => void process.stderr.write(`holdfast: ${message}\n`) }
    : {}),
  warn: (message, detail) =>
    process.emitWarning(message, {
      type: "HoldfastWarning",
      ...(detail === undefined ? {} : { detail }),
    }),
};

/** Inherits instead of copying, because a test may replace a member of `base` after `connect`. */
const overriding = (base: Platform, members: Partial<Platform>): Platform =>
  Object.setPrototypeOf(members, base);

const unwrappedDial = nodePlatform.dial;

/** Reuses the memory of sent frames. `nodePlatform` must not, because a wrapper may keep them. */
export const defaultPlatform = (): Platform =>
  overriding(nodePlatform, {
    dial: (url, events) =>
      nodePlatform.dial === unwrappedDial
        ? scopes.empty(() => dial(url, events, { options: {}, haveWorked: false }, true))
        : nodePlatform.dial(url, events),
  });

export const withoutAdvanceLookups = (platform: Platform): Platform =>
  overriding(platform, { prepareDial: undefined });

/** Returns a platform that adds `query` to the URL of each handshake. */
export const withQuery = (platform: Platform, query: string): Platform =>
  overriding(platform, {
    dial: (url, events) => platform.dial(`${url}?${query}`, events),
  });
