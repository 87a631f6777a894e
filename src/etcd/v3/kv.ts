/** `etcdserverpb.KV`. */
import type { Method } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import { ERRORS } from "./errors.js";
import { leaveUnread } from "./leave.js";
import { putParams, putProblem } from "./put.js";
import { range } from "./range.js";
import { rangeStream } from "./range-stream.js";
import { mayRelease } from "./recipe.js";
import { unary } from "./service.js";
import { txn } from "./txn.js";
import { keyValueOf, safeNumberOf, spanOf, withLocks } from "./values.js";

export const kvService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "Range",
      unary("RangeRequest", "RangeResponse", (request, call) => range(backend, request, call)),
    ],
    ["RangeStream", rangeStream(backend)],
    [
      "Put",
      unary("PutRequest", "PutResponse", async (request, call) => {
        const problem = putProblem(request);
        if (problem !== null) throw problem;
        const { revision, prev } = await backend.ask(call, "kv.put", putParams(request));
        const header = backend.header(revision);
        return prev === undefined ? { header } : { header, prev_kv: keyValueOf(prev) };
      }),
    ],
    [
      "DeleteRange",
      unary("DeleteRangeRequest", "DeleteRangeResponse", async (request, call) => {
        if (request.key.length === 0) throw ERRORS.emptyKey();
        const span = spanOf(request);
        if (!request.prev_kv && mayRelease(call, span)) {
          const { revision, deleted } = await leaveUnread(backend, call, span.key);
          return { header: backend.header(revision), deleted };
        }
        const wanted = withLocks(request.prev_kv ? { prev: true, ...span } : span);
        const { revision, deleted, prev = [] } = await backend.ask(call, "kv.delete", wanted);
        const former = prev.length === 0 ? {} : { prev_kvs: prev.map(keyValueOf) };
        return { header: backend.header(revision), deleted, ...former };
      }),
    ],
    [
      "Compact",
      unary("CompactionRequest", "JustHeader", async ({ revision: wanted }, call) => {
        const to = Math.max(0, safeNumberOf(wanted));
        const { revision } = await backend.ask(call, "kv.compact", { revision: to });
        return { header: backend.header(revision) };
      }),
    ],
    ["Txn", unary("TxnRequest", "TxnResponse", (request, call) => txn(backend, request, call))],
  ]);
