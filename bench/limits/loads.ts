/** Combines each case with the transports that offer its call. */
import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import { JSON_PATHS } from "#src/etcd/gateway/paths.js";
import type { Case } from "./cases/case.js";
import { V2_CASES, V3_CASES } from "./cases/etcd.js";
import { CASES } from "./cases/index.js";
import {
  type Amount,
  type HttpRequest,
  overGrpcStream,
  overHttp1,
  overHttp2,
  overWebSocket,
  type Report,
  type Sending,
  type Target,
} from "./transports.js";
import type { World } from "./world.js";

export interface Load extends Omit<Case<unknown>, "request"> {
  readonly call: string;
  readonly transport: string;
  send(world: World, target: Target, amount: Amount, report: Report): Promise<Sending>;
}

type Sender = typeof overHttp1;

function httpLoad<Request>(
  call: string,
  transport: string,
  sender: Sender,
  { request, ...rest }: Case<Request>,
  encode: (request: Request) => HttpRequest,
): Load {
  const send: Load["send"] = (world, target, amount, report) =>
    sender(target, amount, n => encode(request(world, n)), report);
  return { ...rest, call, transport, send };
}

const post = (path: string, json: object): HttpRequest => ({
  method: "POST",
  path,
  type: "application/json",
  body: Buffer.from(JSON.stringify(json)),
});

function nativeLoads(op: OperationName, one: Case<object>): Load[] {
  const { namespace } = one.options;
  const path = namespace === undefined ? "" : `/ns/${namespace}`;
  const webSocket = (encoding: "msgpack" | "json"): Load => ({
    ...one,
    call: op,
    transport: encoding,
    send: (world, target, amount, report) =>
      overWebSocket(
        encoding,
        { ...target, url: target.url + path },
        amount,
        n => ({ op, params: one.request(world, n) }),
        ({ error }) => report(error?.code ?? "ok"),
        () => report("closed"),
      ),
  });
  const encode = (params: object): HttpRequest =>
    post(`${path}/v1/${op.replace(".", "/")}`, params);
  return [
    webSocket("msgpack"),
    webSocket("json"),
    httpLoad(op, "http1", overHttp1, one, encode),
    httpLoad(op, "http2", overHttp2, one, encode),
  ];
}

/** The methods to which a client sends many messages on one stream. */
const MANY_MESSAGES = ["Watch", "LeaseKeepAlive"];

function v3Loads(): Load[][] {
  const missing = JSON_PATHS.filter(([, , method]) => V3_CASES[method] === undefined);
  if (missing.length > 0) throw new Error(`etcd methods without a case: ${missing.join("; ")}`);
  return Object.entries(V3_CASES).flatMap(([method, cases]) => {
    const [path, service = "etcdserverpb.KV"] = JSON_PATHS.find(one => one[2] === method) ?? [];
    const sender = MANY_MESSAGES.includes(method) ? overGrpcStream : overHttp2;
    return cases.map(one => [
      httpLoad(method, "grpc", sender, one, request => ({
        method: "POST",
        path: `/${service}/${method}`,
        type: "application/grpc",
        body: Buffer.from(request.protobuf()),
      })),
      ...(path === undefined
        ? []
        : [httpLoad(method, "gateway", overHttp1, one, ({ json }) => post(`/v3/${path}`, json()))]),
    ]);
  });
}

const v2Loads = (): Load[][] =>
  V2_CASES.map(one => [
    httpLoad("keys", "v2", overHttp1, one, ({ method, path, form = "" }) => ({
      method,
      path: `/v2/keys/${path}`,
      type: "application/x-www-form-urlencoded",
      body: Buffer.from(form),
    })),
  ]);

/**
 * The cases whose cost depends on the transport, because the request or the response is large or
 * has many parts, or because the request stays open.
 */
const TRANSPORT_MATTERS = [
  "kv.put, largest value",
  "kv.get, largest value",
  "kv.range, longest page",
  "kv.txn, most puts",
  "kv.txn, largest response",
  "watch.start, whole history",
  "lease.keepalive, most leases",
  "lock.acquire, longest line",
  "live.next, ",
  "Range, ",
  "RangeStream, ",
  "Put, ",
  "Txn, ",
  "Watch, ",
  "LeaseKeepAlive, ",
  "LeaseTimeToLive, ",
  "LeaseLeases, ",
  "Observe, ",
];

/**
 * Returns a load for each transport of the cases in `TRANSPORT_MATTERS`, or of all cases with
 * `everyTransport`. Any other case uses its first transport, which is msgpack or gRPC.
 */
export function allLoads(everyTransport: boolean): Load[] {
  const names = Object.keys(OPERATION_TABLE) as OperationName[];
  const native = names.flatMap(op => CASES[op].map(one => nativeLoads(op, one)));
  const cases = [...native, ...v3Loads(), ...v2Loads()];
  const isNamed = ({ call, about }: Load, start: string) => `${call}, ${about}`.startsWith(start);
  const stale = TRANSPORT_MATTERS.find(start => !cases.flat().some(load => isNamed(load, start)));
  if (stale !== undefined) throw new Error(`no case begins with "${stale}"`);
  const usesAll = (load: Load): boolean =>
    load.options.oneTransport !== true &&
    (everyTransport || TRANSPORT_MATTERS.some(start => isNamed(load, start)));
  return cases.flatMap(loads => loads.filter((load, at) => at === 0 || usesAll(load)));
}
