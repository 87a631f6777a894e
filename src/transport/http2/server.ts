/**
 * Owns the HTTP/2 connections of a node. Requests with a gRPC content type go to the connection's
 * gRPC handler, and all others go to the HTTP/1.1 server.
 */

import type { Socket } from "node:net";
import type { Cancel, Clock, EndOfTurn } from "../../base/ports.js";
import type { FairInput } from "../fairness/input.js";
import type { Slices } from "../fairness/slices.js";
import { ClientSource } from "../fairness/source.js";
import type { Account } from "../memory/account.js";
import { remoteAddressOf } from "../remote-address.js";
import { certificateName } from "../tls.js";
import { Http2Connection } from "./connection.js";
import type { Headers } from "./headers.js";
import { type Bridge, type Forwarding, InnerConnections, passToHttp1 } from "./http1-bridge.js";
import type { Http2Stream, StreamReader } from "./stream.js";

/**
 * The ping interval and the ping timeout. Their sum is the longest time for which an unreachable
 * client keeps its watches and lock requests.
 */
const PING_EVERY_MS = 30_000;
const PING_WITHIN_MS = 20_000;

export interface Http2Options {
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly input: FairInput;
  readonly slices: Slices;
  readonly maxStreams: number;
  /** The memory limit for the incomplete and queued requests of one connection. */
  readonly maxRequestBytes: number;
  /**
   * The limit for a connection's unsent data. Above the limit, the streams with the most unsent
   * data are reset.
   */
  readonly maxUnsentBytes: number;
  readonly onClosed: (source: ClientSource) => void;
  /** Reports an unexpected error, after which the connection is closed. */
  readonly onBug: (error: unknown) => void;
}

export interface Http2Client {
  readonly source: ClientSource;
  readonly connection: Http2Connection;
}

/** Serves the gRPC calls of one connection. */
export interface GrpcHandler {
  hasCalls(): boolean;
  serve(stream: Http2Stream, headers: Headers["values"]): StreamReader;
  closed(): void;
}

export interface Http2Routes {
  readonly grpc: (client: Http2Client) => GrpcHandler;
  readonly http1: Bridge;
  /** Called with the headers of each request while no request has had a valid login. */
  readonly identify: (source: ClientSource, headers: Headers["values"]) => void;
}

export class Http2Server {
  readonly #options: Http2Options;
  readonly #connections = new Set<Http2Connection>();
  #isClosing = false;

  constructor(options: Http2Options) {
    this.#options = options;
  }

  get connections(): number {
    return this.#connections.size;
  }

  /** Takes over a connection whose unread bytes begin with the HTTP/2 preface. */
  accept(socket: Socket, account: Account, routes: Http2Routes): void {
    // This source gets no socket to pause, because each gRPC call pauses its own stream instead.
    const source = new ClientSource({
      address: remoteAddressOf(socket),
      certificate: certificateName(socket),
      connection: socket,
      account,
    });
    let forwarding: Forwarding | null = null;
    const connection: Http2Connection = new Http2Connection({
      ...this.#options,
      socket,
      account,
      onRequest: (stream, headers) => {
        if (account.isAnonymous) routes.identify(source, headers);
        if (headers["content-type"]?.startsWith("application/grpc"))
          return grpc.serve(stream, headers);
        forwarding ??= {
          bridge: routes.http1,
          agent: new InnerConnections(socket, account, routes.http1.serve),
          input: this.#options.input,
          source,
        };
        return passToHttp1(stream, headers, forwarding);
      },
      onClosed: () => {
        cancelPings();
        this.#connections.delete(connection);
        grpc.closed();
        this.#options.onClosed(source);
      },
    });
    const grpc = routes.grpc({ source, connection });
    const cancelPings = this.#pingRegularly(connection, grpc);
    this.#connections.add(connection);
    if (this.#isClosing) connection.close();
  }

  /** Closes current and future connections gracefully, which lets open streams finish. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.close();
  }

  /** Destroys the connection if it has gRPC calls and its client does not answer a ping. */
  #pingRegularly(connection: Http2Connection, grpc: GrpcHandler): Cancel {
    const { clock } = this.#options;
    let cancel: Cancel;
    const later = (): void => {
      cancel = clock.after(PING_EVERY_MS, () => (grpc.hasCalls() ? ping() : later()));
    };
    const ping = (): void => {
      cancel = clock.after(PING_WITHIN_MS, () => connection.destroy());
      connection.pings.after(1, () => {
        cancel();
        later();
      });
    };
    later();
    return () => cancel();
  }
}
