/** `v3lockpb.Lock`. */
import type { Method } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { enter, withoutCode } from "./queue.js";
import { unary, waiting } from "./service.js";
import { byteString, bytesOf } from "./values.js";

export const lockService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "Lock",
      waiting("LockRequest", "LockResponse", async ({ name, lease }, call) => {
        try {
          const { key, now } = await enter(backend, call, name, lease, "");
          return { header: backend.header(now), key: bytesOf(key) };
        } catch (error) {
          throw withoutCode(error);
        }
      }),
    ],
    [
      "Unlock",
      unary("UnlockRequest", "JustHeader", async ({ key }, call) => {
        if (key.length === 0) throw new RpcError(STATUS.unknown, "etcdserver: key is not provided");
        const { revision } = await backend.ask(call, "kv.delete", { key: byteString(key) });
        return { header: backend.header(revision) };
      }),
    ],
  ]);
