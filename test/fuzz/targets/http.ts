/**
 * The HTTP API of a whole node, over real sockets: requests of every kind, and malformed bytes.
 * Each response must be valid HTTP with a status and a code of the error table, never 500, never a
 * stack trace; nothing may be logged as a bug; and the next request must be served. Each input
 * is sent twice: to the main thread's socket, and through a socket thread.
 */
import { connect } from "node:net";
import fc from "fast-check";
import { ERRORS, isErrorCode } from "holdfast-protocol";
import { mutated } from "../mutator.js";
import { Broken, type FuzzTarget, hold } from "../target.js";
import { etcdRequest } from "./http-etcd-requests.js";
import { HttpNode, SERVED_WITHIN_MS } from "./http-node.js";
import { bytesOf, plain, RAW, type Request, request } from "./http-requests.js";

type Input =
  | { readonly requests: readonly Request[] }
  /** `hangsUp`: the client disconnects before it can get a response. */
  | { readonly raw: Uint8Array; readonly hangsUp: boolean };

/** Incomplete requests time out soon, so that every exchange ends. */
const TIMES = {
  headersTimeoutMs: 400,
  requestTimeoutMs: 500,
  keepAliveTimeoutMs: 400,
  sweepEveryMs: 50,
};
/** The beginnings of event streams, WebSockets, and watches of etcd's APIs. */
const ENDLESS = /text\/event-stream|HTTP\/1\.1 101 |x-accel-buffering|\{"result":/;
/** etcd's status for errors without one, as when there is no leader of an election. */
const UNKNOWN = 2;
const STACK = /\bat \S*[:(]\S*:\d+:\d+|node:internal/;

const httpNode = new HttpNode({ times: TIMES });

/**
 * Sends `bytes` on a connection of its own and returns everything the node sends until it closes.
 */
function exchange(port: number, bytes: Uint8Array, hangsUp: boolean): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    const socket = connect(port, "127.0.0.1");
    const done = (): void => {
      socket.destroy();
      resolve(Buffer.concat(parts));
    };
    socket.setTimeout(SERVED_WITHIN_MS, () => {
      socket.destroy();
      reject(new Broken(`no answer in ${SERVED_WITHIN_MS} ms`));
    });
    socket.on("data", part => {
      parts.push(part);
      if (ENDLESS.test(part.toString("latin1"))) done();
    });
    socket.on("close", done);
    socket.on("error", done);
    socket.write(bytes);
    if (hangsUp) socket.destroySoon();
  });
}

/** Checks the whole response and returns the status of the first one; "none" if there is none. */
function judge(answer: Buffer, method: string, path = ""): string {
  const text = answer.toString("latin1").replace(/^HTTP\/1\.1 1\d\d [^\r]*\r\n\r\n/, "");
  if (text === "") return "none";
  const [, digits] = /^HTTP\/1\.1 (\d{3}) /.exec(text) ?? [];
  hold(digits !== undefined, `this is no HTTP: ${text.slice(0, 80)}`);
  const status = Number(digits);
  const isUnknown = path.startsWith("/v3/") && text.includes(`"code":${UNKNOWN}}`);
  hold(status !== 500 || isUnknown, `500: ${text.slice(0, 400)}`);
  hold(!STACK.test(text), `a stack is shown: ${text.slice(0, 400)}`);
  const bodyAt = text.indexOf("\r\n\r\n") + 4;
  // etcd's errors have other forms.
  if (status < 400 || method === "HEAD" || /^\/(?:v[23]|new|[0-9a-f]{32})\b/.test(path))
    return String(status);
  checkError(status, text.slice(bodyAt));
  return String(status);
}

function checkError(status: number, body: string): void {
  const [line = ""] = body.split("\r\nHTTP/1.1 ");
  const end = line.indexOf("}}HTTP/1.1 ");
  const { error } = JSON.parse(end < 0 ? line : line.slice(0, end + 2)) as {
    error: { code: string; requestId?: string; message: string };
  };
  hold(isErrorCode(error.code), `${error.code} is no code`);
  const declared = ERRORS[error.code].httpStatus;
  hold(declared === status, `${error.code} comes with ${status} instead of ${declared}`);
  hold(error.message !== "" && error.requestId !== undefined, `${error.code} says what is wrong`);
}

async function send(port: number, input: Input): Promise<string> {
  if ("raw" in input) return judge(await exchange(port, input.raw, input.hangsUp), "GET");
  let outcome = "none";
  for (const one of input.requests)
    outcome = judge(await exchange(port, bytesOf(one), false), one.method, one.path);
  return outcome;
}

export const http: FuzzTarget<Input> = {
  name: "http",
  promise: "every request gets a status and a code of the table, never 500, and no stack",
  reaches: ["200", "400", "404", "405", "none"],
  shortRuns: 50,

  samples: () => ({
    key: {
      requests: [plain("PUT", "/v1/kv/a", "x"), plain("GET", "/v1/kv/a"), plain("GET", "/v1/kv")],
    },
    operation: { requests: [plain("POST", "/v1/kv/put", '{"key":"a","value":"b"}')] },
    upgrade: { raw: RAW[0] as Uint8Array, hangsUp: false },
    chunked: { raw: RAW[1] as Uint8Array, hangsUp: false },
  }),

  inputs: (_corpus, size) =>
    fc.oneof(
      {
        weight: 6,
        arbitrary: fc.record({ requests: fc.array(request(size), { minLength: 1, maxLength: 3 }) }),
      },
      {
        weight: 6,
        arbitrary: fc.record({
          requests: fc.array(etcdRequest(size), { minLength: 1, maxLength: 3 }),
        }),
      },
      { weight: 1, arbitrary: fc.record({ raw: mutated(RAW, size), hangsUp: fc.boolean() }) },
    ),

  fuzz: async input => {
    const outcome = await httpNode.serve(false, ({ port }) => send(port, input));
    await httpNode.serve(true, ({ port }) => send(port, input));
    return outcome;
  },

  close: () => httpNode.close(),
};
