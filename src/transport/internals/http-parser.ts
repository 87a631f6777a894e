/** The internals of Node's HTTP parser, which offers no other way to see incomplete headers. */
import type { Server } from "node:http";
import type { Socket } from "node:net";

interface Parser {
  readonly constructor: { readonly kOnHeaders: number };
  readonly socket: (Socket & { readonly server?: unknown }) | null;
  readonly _headers: string[];
  onIncoming: (() => number) | null;
  [callback: number]: (this: Parser, headers: readonly string[], url: string) => void;
}

/** Node removes `parser` when it hands the socket over after an upgrade. */
export type ParsedSocket = Socket & { readonly parser?: Parser | null };

/** Node's parser keeps fewer names and values than this in native memory, and not in the heap. */
export const NATIVE_STRINGS = 60;
/** The result of `onIncoming` that makes the parser ignore the rest of its input. */
const STOP_PARSING = (): number => 2;
/** Parsers are reused for other connections and servers, and keep their first callback. */
const watched = new WeakSet<Parser>();

/** Closes a connection. Node would otherwise still parse the thousands of requests it has read. */
export function cut(socket: ParsedSocket): void {
  if (socket.parser) socket.parser.onIncoming = STOP_PARSING;
  socket.destroy();
}

/** Reports all names and values of an incomplete request whenever more of them reach the heap. */
export function watchHeaders(server: Server, report: (of: Socket, all: string[]) => void): void {
  server.on("connection", ({ parser }: ParsedSocket) => {
    if (!parser || watched.has(parser)) return;
    watched.add(parser);
    const { kOnHeaders } = parser.constructor;
    const collect = parser[kOnHeaders] as Parser[number];
    parser[kOnHeaders] = function (headers, url) {
      collect.call(this, headers, url);
      if (this.socket?.server) report(this.socket, this._headers);
    };
  });
}
