/**
 * `npm run bench -- http2` compares Holdfast's HTTP/2 server with `node:http2`, without the rest of
 * a node. It reports the server's CPU time and memory, which depend little on other load.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { median } from "../load/report.js";
import { stopProcess } from "../processes.js";
import type { Implementation, Usage } from "./server.js";

const { values: flags } = parseArgs({ options: { pairs: { type: "string", default: "6" } } });
const pairs = positive("pairs", flags.pairs);

const BODY = Buffer.alloc(64, "x");
const REQUEST = {
  ":method": "POST",
  ":path": "/etcdserverpb.KV/Put",
  "content-type": "application/grpc",
  te: "trailers",
};
const CONNECTIONS = 8;
const WARM_UP_CALLS = 20_000;
const OPEN_STREAMS = 20_000;

/** A server process, and the connections to it. */
class Subject {
  readonly sessions: ClientHttp2Session[] = [];
  readonly #child: ChildProcess;

  private constructor(implementation: Implementation) {
    const program = new URL("./server.js", import.meta.url);
    this.#child = fork(program, [implementation], { execArgv: ["--expose-gc"] });
  }

  static async start(implementation: Implementation): Promise<Subject> {
    const subject = new Subject(implementation);
    const [{ port }] = (await once(subject.#child, "message")) as [Usage];
    for (let i = 0; i < CONNECTIONS; i++)
      subject.sessions.push(connect(`http://127.0.0.1:${port}`, { maxSessionMemory: 1_000 }));
    await subject.calls(WARM_UP_CALLS, 256);
    return subject;
  }

  async usage(message: "report" | "collect"): Promise<Usage> {
    this.#child.send(message);
    return (await once(this.#child, "message"))[0] as Usage;
  }

  open(worker: number): ClientHttp2Stream {
    return (this.sessions[worker % CONNECTIONS] as ClientHttp2Session).request(REQUEST);
  }

  async calls(count: number, inFlight: number): Promise<void> {
    let left = count;
    const work = async (worker: number): Promise<void> => {
      while (left-- > 0) await call(this.open(worker));
    };
    await Promise.all(Array.from({ length: inFlight }, (_, worker) => work(worker)));
  }

  async stop(): Promise<void> {
    for (const session of this.sessions) session.destroy();
    await stopProcess(this.#child);
  }
}

async function call(stream: ClientHttp2Stream): Promise<void> {
  let bytes = 0;
  let status: unknown;
  stream.on("data", (chunk: Buffer) => {
    bytes += chunk.length;
  });
  stream.on("trailers", trailers => {
    status = trailers["grpc-status"];
  });
  await once(stream.end(BODY), "close");
  if (bytes !== BODY.length || status !== "0") throw new Error("a response is incomplete");
}

async function microsPerCall(subject: Subject, count: number, inFlight: number): Promise<number> {
  const before = await subject.usage("report");
  await subject.calls(count, inFlight);
  return ((await subject.usage("report")).cpuMicros - before.cpuMicros) / count;
}

/** Like a watch, each stream has exchanged one message and stays open. */
async function bytesPerStream(
  subject: Subject,
  kind: "heapBytes" | "residentBytes",
): Promise<number> {
  const before = await subject.usage("collect");
  for (let opened = 0; opened < OPEN_STREAMS; opened += 200) {
    const streams = Array.from({ length: 200 }, (_, worker) => subject.open(worker));
    for (const stream of streams) stream.write(BODY);
    await Promise.all(streams.map(stream => once(stream, "data")));
  }
  return ((await subject.usage("collect"))[kind] - before[kind]) / OPEN_STREAMS;
}

const MEASURES: Readonly<Record<string, (subject: Subject) => Promise<number>>> = {
  "CPU µs per call, 256 in flight": subject => microsPerCall(subject, 20_000, 256),
  "CPU µs per call, 1 in flight": subject => microsPerCall(subject, 3_000, 1),
  "heap bytes per open stream": subject => bytesPerStream(subject, "heapBytes"),
  // This comes last, because the first streams fill memory that the calls have left resident.
  "resident bytes per open stream": subject => bytesPerStream(subject, "residentBytes"),
};

const results = Object.entries(MEASURES).map(([name, measure]) => ({
  name,
  measure,
  figures: { own: [] as number[], "node:http2": [] as number[] },
}));
for (let pair = 0; pair < pairs; pair++) {
  // Two processes of one program can differ for their whole life, so each pair gets new processes.
  const subjects = {
    own: await Subject.start("own"),
    "node:http2": await Subject.start("node:http2"),
  };
  const order: Implementation[] = pair % 2 === 0 ? ["own", "node:http2"] : ["node:http2", "own"];
  for (const { measure, figures } of results)
    for (const name of order) figures[name].push(await measure(subjects[name]));
  await Promise.all(order.map(name => subjects[name].stop()));
}

console.log(`Node ${process.version}, medians of ${pairs} pairs`);
for (const { name, figures } of results) {
  const { own, "node:http2": node } = figures;
  const ratios = own.map((figure, pair) => (node[pair] ?? Number.NaN) / figure);
  const [least, most] = [Math.min(...ratios), Math.max(...ratios)];
  console.log(
    `${name}: own ${median(own).toFixed(1)}, node:http2 ${median(node).toFixed(1)}, ` +
      `ratio ${median(ratios).toFixed(2)} (${least.toFixed(2)} to ${most.toFixed(2)})`,
  );
}
