/** Tells the memory budget what an HTTP request is for, before its body has been read. */
import { OPERATION_NAMES } from "holdfast-protocol";
import type { Purpose } from "../../transport/memory/pool.js";
import { purposeOf } from "../overload/memory.js";
import { OLDER_GATEWAY, operationPath, pathOf } from "./path.js";
import { isKeepAlivePath } from "./socket.js";

const PURPOSES: ReadonlyMap<string, Purpose> = new Map([
  ...OPERATION_NAMES.map(name => [operationPath(name), purposeOf(name)] as const),
  // A failed probe would restart the node, or take it away from the holders that use it.
  ...["/livez", "/readyz", "/health"].map(path => [path, "keepAlive"] as const),
  ["/v3/kv/deleterange", purposeOf("kv.delete")],
  ["/v3/lease/revoke", purposeOf("lease.revoke")],
  ["/v3/kv/lease/revoke", purposeOf("lease.revoke")],
  ["/v3/lock/unlock", purposeOf("lock.release")],
  ["/v3/election/resign", purposeOf("election.resign")],
  ["/v3/watch", purposeOf("watch.start")],
  ["/v3/lock/lock", purposeOf("lock.acquire")],
  ["/v3/election/campaign", purposeOf("election.campaign")],
  ["/v3/election/observe", purposeOf("election.observe")],
]);

export function purposeOfRequest(method: string | undefined, url = ""): Purpose {
  if (isKeepAlivePath(url)) return "keepAlive";
  if (method === "DELETE") return purposeOf("kv.delete");
  return PURPOSES.get(pathOf(url).replace(OLDER_GATEWAY, "/v3/")) ?? "normal";
}
