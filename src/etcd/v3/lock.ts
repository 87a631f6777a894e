/** `v3lockpb.Lock`. */
import type { Method, RpcCall } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { type Deletion, leave, leaveUnread } from "./leave.js";
import { enter, withoutCode } from "./queue.js";
import { unary, waiting } from "./service.js";
import { byteString } from "./values.js";

async function unlock(backend: Backend, call: RpcCall, key: string): Promise<Deletion> {
  try {
    return await leave(backend, call, key);
  } catch (error) {
    const isDenied = error instanceof RpcError && error.code === STATUS.permissionDenied;
    if (!isDenied) throw error;
    // As in etcd, a user who may write a key without reading it can unlock the key.
    return leaveUnread(backend, call, key);
  }
}

export const lockService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "Lock",
      waiting("LockRequest", "LockResponse", async ({ name, lease }, call) => {
        try {
          const { key, now } = await enter(backend, call, name, lease, "");
          return { header: backend.header(now), key };
        } catch (error) {
          throw withoutCode(error);
        }
      }),
    ],
    [
      "Unlock",
      unary("UnlockRequest", "JustHeader", async ({ key }, call) => {
        if (key.length === 0) throw new RpcError(STATUS.unknown, "etcdserver: key is not provided");
        const { revision } = await unlock(backend, call, byteString(key));
        return { header: backend.header(revision) };
      }),
    ],
  ]);
