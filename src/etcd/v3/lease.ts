/**
 * `etcdserverpb.Lease`. etcd measures TTLs in whole seconds, whereas the node uses milliseconds.
 */
import { randomBytes } from "node:crypto";
import type { ResultOf } from "holdfast-protocol";
import { LIMITS } from "holdfast-protocol";
import { isLeaseId } from "../../base/ids.js";
import type { Method, RequestReader, RpcCall, RpcStream } from "../grpc/method.js";
import { RequestWindow } from "../grpc/request-window.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { ERRORS, endOfStream, holdfastError } from "./errors.js";
import { Lists } from "./long-lists.js";
import type { Int64, Message, Reply } from "./messages.js";
import { streaming, unary } from "./service.js";
import { hexOf, int64, numberOf } from "./values.js";

/**
 * The minimum TTL in seconds. Clients check only every 500 ms whether a lease needs renewing, so a
 * one-second lease could easily expire before it is renewed.
 */
const SHORTEST_S = 2;
const LONGEST_S = 9_000_000_000;
/** The page size for the list of all leases. A page takes a few milliseconds. */
const PAGE = 2_500;
/** The memory that a list of all leases needs for each id and its encoding. */
const LISTED_LEASE_BYTES = 64;

/** Returns null if no lease can have this id. */
function leaseOf(id: Int64): string | null {
  const hex = hexOf(id);
  return isLeaseId(hex) ? hex : null;
}

/** Returns at least 1, because 0 would tell the client that the lease has expired. */
const secondsLeft = (remainingMs: number): number => Math.max(1, Math.floor(remainingMs / 1000));

export const leaseService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "LeaseGrant",
      unary("LeaseGrantRequest", "LeaseGrantResponse", async ({ TTL, ID }, call) => {
        if (ID.high < 0) throw holdfastError(STATUS.invalidArgument, "lease ids must be positive");
        const seconds = Math.max(SHORTEST_S, numberOf(TTL));
        if (seconds > LONGEST_S) throw ERRORS.ttlTooLarge();
        const granted = await grant(backend, call, seconds * 1000, leaseOf(ID));
        const header = backend.headerNow();
        return { header, ID: int64(granted.lease), TTL: granted.ttlMs / 1000 };
      }),
    ],
    [
      "LeaseRevoke",
      unary("LeaseRequest", "JustHeader", async ({ ID }, call) => {
        const lease = leaseOf(ID);
        if (lease === null) throw ERRORS.leaseNotFound();
        const { revoked } = await backend.ask(call, "lease.revoke", { lease });
        if (!revoked) throw ERRORS.leaseNotFound();
        return { header: backend.headerNow() };
      }),
    ],
    [
      "LeaseKeepAlive",
      streaming(
        "LeaseRequest",
        "LeaseKeepAliveResponse",
        stream => new KeepAlives(backend, stream),
      ),
    ],
    [
      "LeaseTimeToLive",
      unary("LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse", ({ ID, keys }, call) =>
        timeToLive(backend, ID, keys, call),
      ),
    ],
    ["LeaseLeases", unary("Empty", "LeaseLeasesResponse", (_, call) => allLeases(backend, call))],
  ]);

async function allLeases(backend: Backend, call: RpcCall): Promise<Reply<"LeaseLeasesResponse">> {
  const ids: string[] = [];
  for (let more = true; more && !call.isOver; ) {
    const page = await backend.ask(call, "lease.list", { after: ids.at(-1) ?? "", limit: PAGE });
    for (const { lease } of page.leases) ids.push(lease);
    ({ more } = page);
    if (more) backend.pages.add(call, page.leases.length * LISTED_LEASE_BYTES, true);
  }
  const lists = new Lists();
  const statusOf = (lease: string): Reply<"LeaseStatus"> => ({ ID: int64(lease) });
  const leases = lists.of(ids, statusOf, lease => lease.length);
  const reply = { header: backend.headerNow(), leases };
  return lists.finish(backend, call, "LeaseLeasesResponse", reply);
}

/**
 * Generates a 53-bit id, although lease ids may have 63 bits. Many programs read etcd's JSON with
 * parsers that round larger integers. With a rounded id, such a program could not renew its lease.
 */
function generateLeaseId(): string {
  const bytes = randomBytes(7);
  bytes.writeUInt8(bytes.readUInt8(0) & 0x1f, 0);
  const id = bytes.toString("hex").replace(/^0+/, "");
  return id === "" ? generateLeaseId() : id;
}

/** `wanted` is the id that the client chose, or null to generate one. */
async function grant(
  backend: Backend,
  call: RpcCall,
  ttlMs: number,
  wanted: string | null,
): Promise<ResultOf<"lease.grant">> {
  for (;;) {
    const lease = wanted ?? generateLeaseId();
    try {
      return await backend.ask(call, "lease.grant", { ttlMs, lease });
    } catch (error) {
      // If a generated id is already in use, retry with a new id. Retries are rare: even with the
      // maximum of a million leases, only one in 10^10 generated ids is in use.
      const isTaken = error instanceof RpcError && error.message === ERRORS.leaseExists().message;
      if (wanted !== null || !isTaken) throw error;
    }
  }
}

async function timeToLive(
  backend: Backend,
  id: Int64,
  withKeys: boolean,
  call: Parameters<Backend["ask"]>[0],
): Promise<Reply<"LeaseTimeToLiveResponse">> {
  const header = backend.headerNow();
  const gone = { header, ID: id, TTL: -1 };
  const lease = leaseOf(id);
  if (lease === null) return gone;
  try {
    const found = await backend.ask(call, "lease.get", { lease });
    if (found.ended !== undefined) return gone;
    const { remainingMs = 0, ttlMs = 0, keys = [] } = found;
    if (withKeys) await mayRead(backend, keys, call);
    return {
      header,
      ID: id,
      TTL: secondsLeft(remainingMs),
      grantedTTL: Math.ceil(ttlMs / 1000),
      ...(withKeys && keys.length > 0 ? { keys } : {}),
    };
  } catch (error) {
    if (isNotFound(error)) return gone;
    throw error;
  }
}

/** Rejects unless the caller may read all of the keys, because even key names are sensitive. */
async function mayRead(
  backend: Backend,
  keys: readonly string[],
  call: Parameters<Backend["ask"]>[0],
): Promise<void> {
  if (!backend.context.coordinator.enforcesPermissions) return;
  for (let from = 0; from < keys.length; from += LIMITS.txnOperations) {
    const some = keys.slice(from, from + LIMITS.txnOperations);
    const success = some.map(key => ({ range: { key, countOnly: true } }));
    await backend.ask(call, "kv.txn", { success });
  }
}

const isNotFound = (error: unknown): boolean =>
  error instanceof RpcError && error.code === STATUS.notFound;

/**
 * Handles a keep-alive stream. A client sends all of its keep-alives over one stream, and each
 * keep-alive gets a response.
 */
class KeepAlives implements RequestReader<Message<"LeaseRequest">> {
  readonly #backend: Backend;
  readonly #stream: RpcStream<Reply<"LeaseKeepAliveResponse">>;
  readonly #inProgress: RequestWindow;
  #isEnding = false;

  constructor(backend: Backend, stream: RpcStream<Reply<"LeaseKeepAliveResponse">>) {
    this.#backend = backend;
    this.#stream = stream;
    this.#inProgress = new RequestWindow(stream);
  }

  message({ ID }: Message<"LeaseRequest">): void {
    // Take the header before the renewal. If the renewal succeeds, the lease was then certainly
    // alive at the revision in the header.
    const header = this.#backend.headerNow();
    const lease = leaseOf(ID);
    if (lease === null) {
      this.#stream.send({ header, ID });
      return;
    }
    this.#inProgress.begin();
    this.#backend
      .ask(this.#stream, "lease.keepalive", { lease })
      .then(result => {
        const { ttlMs } = result as { readonly ttlMs: number };
        this.#stream.send({ header, ID, TTL: Math.max(1, Math.floor(ttlMs / 1000)) });
      })
      .catch((error: unknown) => {
        // A response without a TTL tells the client that the lease no longer exists.
        if (isNotFound(error)) this.#stream.send({ header, ID });
        else this.#stream.end(endOfStream(error));
      })
      .finally(() => {
        this.#inProgress.end();
        this.#endIfDone();
      });
  }

  end(): void {
    this.#isEnding = true;
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (this.#isEnding && this.#inProgress.size === 0) this.#stream.end();
  }
}
