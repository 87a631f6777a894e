/** HTTP/1.1 on a plain socket, for behaviour that no client library offers. */
import { connect, type Socket } from "node:net";

/** Linux accepts all of 127.0.0.0/8, so an expensive client can have an address of its own. */
export const LOCAL_ADDRESS = process.platform === "linux" ? { localAddress: "127.0.0.2" } : {};

export interface RawConnection {
  readonly socket: Socket;
  /** Resolves when either side has closed it. */
  readonly closed: Promise<void>;
}

/** Nothing is read from the socket until the caller asks for it. */
export function openRaw(endpoint: string): RawConnection {
  const { hostname, port } = new URL(endpoint);
  const socket = connect({ host: hostname, port: Number(port), ...LOCAL_ADDRESS });
  // A node may reset such a connection; "close" follows.
  socket.on("error", () => {});
  return { socket, closed: new Promise(resolve => socket.once("close", () => resolve())) };
}

export function requestText(endpoint: string, path: string, body: object): string {
  const json = JSON.stringify(body);
  const headers = [
    `POST /v1/${path} HTTP/1.1`,
    `host: ${new URL(endpoint).host}`,
    "content-type: application/json",
    `content-length: ${Buffer.byteLength(json)}`,
  ];
  return `${headers.join("\r\n")}\r\n\r\n${json}`;
}

const STATUS_LINE = /HTTP\/1\.1 (\d{3})/g;
/** One character less than a match, so that no status is missed or counted twice. */
const OVERLAP = "HTTP/1.1 200".length - 1;

/** Reads all responses, and reports the status of each. */
export function eachStatus({ socket }: RawConnection, report: (status: string) => void): void {
  let rest = "";
  socket.setEncoding("latin1").on("data", (chunk: string) => {
    const text = rest + chunk;
    for (const [, status = ""] of text.matchAll(STATUS_LINE)) report(status);
    rest = text.slice(-OVERLAP);
  });
}

/** Sends `text` again and again, as fast as the node reads it, until the connection closes. */
export function sendForever({ socket }: RawConnection, text: string): void {
  const send = (): void => {
    if (socket.destroyed) return;
    socket.write(text, error => {
      if (!error) setImmediate(send);
    });
  };
  send();
}
