/**
 * A client for reading from an etcd cluster. It logs in, renews its token, and retries on the next
 * endpoint when a member fails. Every call may be sent several times, so none of them may write.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { RpcError, STATUS } from "../grpc/status.js";
import { MessageType } from "../v3/codec.js";
import type { Message, Reply } from "../v3/messages.js";
import { hexOf } from "../v3/values.js";
import { Channel, type ChannelOptions, ConnectionError } from "./channel.js";

const METHODS = {
  "KV/Range": ["RangeRequest", "RangeResponse"],
  "Watch/Watch": ["WatchRequest", "WatchResponse"],
  "Lease/LeaseLeases": ["Empty", "LeaseLeasesResponse"],
  "Lease/LeaseTimeToLive": ["LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse"],
  "Cluster/MemberList": ["MemberListRequest", "MembersResponse"],
  "Maintenance/Status": ["Empty", "StatusResponse"],
  "Auth/Authenticate": ["AuthenticateRequest", "AuthenticateResponse"],
  "Auth/UserList": ["Empty", "UserListResponse"],
  "Auth/RoleList": ["Empty", "RoleListResponse"],
} as const;

export type Method = keyof typeof METHODS;
export type RequestOf<M extends Method> = Reply<(typeof METHODS)[M][0]>;
export type ResponseOf<M extends Method> = Message<(typeof METHODS)[M][1]>;

export interface EtcdClientOptions extends ChannelOptions {
  /** The URLs of one or more members of the same cluster. */
  readonly endpoints: readonly string[];
  readonly login: { readonly name: string; readonly password: string } | null;
  /** The delay before the endpoints are tried again, which gives etcd time to elect a leader. */
  readonly retryAfterMs: number;
}

/** Every attempt failed. `failures` holds the last failure of each endpoint. */
export class UnreachableError extends Error {
  override readonly name = "UnreachableError";
  readonly failures: ReadonlyMap<string, ConnectionError | RpcError>;

  constructor(failures: ReadonlyMap<string, ConnectionError | RpcError>) {
    super([...failures].map(([url, { message }]) => `${url}: ${message}`).join("; "));
    this.failures = failures;
  }
}

/** How often a call is tried on each endpoint. */
const MAX_ROUNDS = 3;
const MAX_LOGINS = 3;
/** The largest message that gRPC implementations send. */
const MAX_MESSAGE_BYTES = 2 ** 31 - 1;

export class EtcdClient {
  readonly #options: EtcdClientOptions;
  #endpointIndex = 0;
  #channel: Channel | null = null;
  /** Shared by concurrent calls, so that an expired token causes only one login. */
  #token: Promise<string> | null = null;
  #clusterId = "";
  #isClosed = false;

  constructor(options: EtcdClientOptions) {
    this.#options = options;
  }

  /** The cluster's ID in hex, or "" before the first response. */
  get clusterId(): string {
    return this.#clusterId;
  }

  /** Rejects with RpcError or {@link UnreachableError}. */
  async call<M extends Method>(
    method: M,
    request: RequestOf<M>,
    maxResponseBytes = MAX_MESSAGE_BYTES,
  ): Promise<ResponseOf<M>> {
    return this.#retrying((channel, token) =>
      this.#unary(channel, token, method, request, maxResponseBytes),
    );
  }

  /**
   * Passes the events of a watch to `receive` until it returns true. After a retry, `receive` gets
   * the same events again.
   */
  watch(
    create_request: Reply<"WatchCreateRequest">,
    receive: (response: Message<"WatchResponse">) => boolean,
  ): Promise<void> {
    return this.#retrying((channel, token) =>
      this.#send(channel, token, "Watch/Watch", { create_request }, MAX_MESSAGE_BYTES, receive),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
  }

  async #retrying<T>(attempt: (channel: Channel, token: string) => Promise<T>): Promise<T> {
    const { endpoints, login, retryAfterMs } = this.#options;
    const failures = new Map<string, ConnectionError | RpcError>();
    let failed = 0;
    let logins = 0;
    while (failed < MAX_ROUNDS * endpoints.length && !this.#isClosed) {
      const url = endpoints[this.#endpointIndex] ?? "";
      this.#channel ??= new Channel(url, this.#options);
      const channel = this.#channel;
      this.#token ??= this.#logIn(channel);
      const token = this.#token;
      try {
        return await attempt(channel, await token);
      } catch (error) {
        if (login !== null && isTokenRejected(error) && ++logins <= MAX_LOGINS) {
          if (this.#token === token) this.#token = null;
          continue;
        }
        if (!isTemporary(error)) throw error;
        failures.set(url, error);
        this.#leave(channel);
        const isRoundOver = ++failed % endpoints.length === 0;
        if (isRoundOver && failed < MAX_ROUNDS * endpoints.length) await sleep(retryAfterMs);
      }
    }
    throw new UnreachableError(failures);
  }

  /** Moves on to the next endpoint, unless a concurrent call has already done so. */
  #leave(channel: Channel): void {
    if (this.#channel !== channel) return;
    channel.close();
    this.#channel = null;
    this.#token = null;
    this.#endpointIndex = (this.#endpointIndex + 1) % this.#options.endpoints.length;
  }

  async #logIn(channel: Channel): Promise<string> {
    const { login } = this.#options;
    if (login === null) return "";
    try {
      return (await this.#unary(channel, "", "Auth/Authenticate", login, MAX_MESSAGE_BYTES)).token;
    } catch (error) {
      // etcdctl also accepts credentials that the cluster does not need.
      if (error instanceof RpcError && error.message.includes("is not enabled")) return "";
      throw error;
    }
  }

  async #unary<M extends Method>(
    channel: Channel,
    token: string,
    method: M,
    request: RequestOf<M>,
    maxResponseBytes: number,
  ): Promise<ResponseOf<M>> {
    const responses: ResponseOf<M>[] = [];
    await this.#send(channel, token, method, request, maxResponseBytes, response => {
      responses.push(response);
      return false;
    });
    const [response] = responses;
    if (response === undefined) throw new ConnectionError("the response is empty");
    return response;
  }

  #send<M extends Method>(
    channel: Channel,
    token: string,
    method: M,
    request: RequestOf<M>,
    maxResponseBytes: number,
    receive: (response: ResponseOf<M>) => boolean,
  ): Promise<void> {
    const responseType = new MessageType<(typeof METHODS)[M][1]>(METHODS[method][1]);
    return channel.call({
      path: `/etcdserverpb.${method}`,
      request: new MessageType<(typeof METHODS)[M][0]>(METHODS[method][0]).encode(request),
      token,
      maxResponseBytes,
      receive: message => {
        const response = responseType.decode(message);
        this.#checkCluster(response as Message<"JustHeader">);
        return receive(response);
      },
    });
  }

  /** After a failover to another cluster, a copy would silently mix the keys of both. */
  #checkCluster({ header }: Message<"JustHeader">): void {
    const id = header === null ? "0" : hexOf(header.cluster_id);
    if (id === "0") return;
    this.#clusterId ||= id;
    if (id === this.#clusterId) return;
    const message = `the endpoints belong to different clusters, ${this.#clusterId} and ${id}`;
    throw new RpcError(STATUS.failedPrecondition, message);
  }
}

const isTokenRejected = (error: unknown): boolean =>
  error instanceof RpcError &&
  /invalid auth token|revision (of auth store|in header) is old/.test(error.message);

const isTemporary = (error: unknown): error is ConnectionError | RpcError =>
  error instanceof ConnectionError ||
  (error instanceof RpcError &&
    (error.code === STATUS.unavailable ||
      error.code === STATUS.deadlineExceeded ||
      /too many requests|not supported for learner/.test(error.message)));
