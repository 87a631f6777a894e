/**
 * Streams an election's current leader, every value that the leader proclaims, and all later
 * leaders.
 */
import type { PushedEvent, ResultOf, WatchedChange } from "holdfast-protocol";
import type { Connection } from "../../replica/coordinator/index.js";
import type { RpcCall, RpcStream } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import { endOfStream, errorOf } from "./errors.js";
import type { Reply } from "./messages.js";
import { keyValueOf } from "./values.js";

type KeyRecord = Parameters<typeof keyValueOf>[0];

type ListedRecord = ResultOf<"kv.range">["records"][number];

/** Finds the leader at `revision`, or the current leader if no revision is given. */
export async function leaderOf(
  backend: Backend,
  call: RpcCall,
  name: string,
  revision?: number,
): Promise<{ readonly leader: ListedRecord | undefined; readonly revision: number }> {
  const found = await backend.ask(call, "kv.range", {
    prefix: `${name}/`,
    sortBy: "createRevision",
    limit: 1,
    ...(revision === undefined ? {} : { revision, consistency: "serializable" }),
  });
  return { leader: found.records[0], revision: found.revision };
}

/** The watch is paused while this many revisions are waiting to be handled. */
const MAX_WAITING = 100;

export class Observer {
  readonly #backend: Backend;
  readonly #stream: RpcStream<Reply<"LeaderResponse">>;
  readonly #name: string;
  readonly #connection: Connection;
  /** The leader's key, or "" if there is no leader. */
  #leader = "";
  /** Changes are handled sequentially, because some of them require reading the state. */
  #work: Promise<void> = Promise.resolve();
  #waiting = 0;
  /** Whether the client has unread responses. */
  #isUnread = false;

  constructor(backend: Backend, stream: RpcStream<Reply<"LeaderResponse">>, name: string) {
    this.#backend = backend;
    this.#stream = stream;
    this.#name = name;
    this.#connection = backend.context.coordinator.connect(event => this.#received(event));
    stream.onDrain(() => {
      this.#isUnread = false;
      this.#resume();
    });
    stream.whenOver(() => this.#connection.close(false));
  }

  start(): void {
    this.#then(async () => {
      const { leader, revision } = await leaderOf(this.#backend, this.#stream, this.#name);
      if (leader !== undefined) await this.#report(leader, revision);
      const params = { prefix: `${this.#name}/`, from: revision + 1 };
      await this.#backend.askOn(this.#stream, this.#connection, "watch.start", params);
    });
  }

  #then(run: () => Promise<void>): void {
    this.#work = this.#work.then(run).catch((error: unknown) => {
      this.#stream.end(endOfStream(error));
    });
  }

  #received(event: PushedEvent): void {
    if (event.event === "watch") {
      const { changes, revision } = event;
      this.#waiting += 1;
      if (this.#waiting >= MAX_WAITING) this.#connection.holdStreams();
      this.#then(async () => {
        this.#waiting -= 1;
        await this.#follow(changes, revision);
        this.#resume();
      });
    } else if (event.event === "end") {
      const { error } = event;
      this.#stream.end(error === undefined ? undefined : endOfStream(errorOf(error)));
    }
  }

  /** Resumes the watch once all changes are handled and the client has read the responses. */
  #resume(): void {
    if (this.#waiting === 0 && !this.#isUnread) this.#connection.resumeStreams();
  }

  /** Handles all changes of one revision. */
  async #follow(changes: readonly WatchedChange[], revision: number): Promise<void> {
    if (this.#stream.isOver) return;
    const own = changes.filter(({ key }) => key === this.#leader).at(-1);
    if (own?.kind === "put") await this.#report(own, revision);
    else if (own !== undefined || (this.#leader === "" && changes.length > 0)) {
      const { leader } = await leaderOf(this.#backend, this.#stream, this.#name, revision);
      this.#leader = "";
      if (leader !== undefined) await this.#report(leader, revision);
    }
  }

  /**
   * One change can reach thousands of observers, and no other time budget covers the encoding,
   * because it happens in a promise callback.
   */
  async #report(leader: KeyRecord, revision: number): Promise<void> {
    this.#leader = leader.key;
    await new Promise<void>((resolve, reject) =>
      this.#backend.context.slices.run(() => {
        try {
          resolve(this.#send(leader, revision));
        } catch (error) {
          reject(error);
        }
      }),
    );
  }

  #send(leader: KeyRecord, revision: number): void {
    if (this.#stream.isOver) return;
    const response = { header: this.#backend.header(revision), kv: keyValueOf(leader) };
    if (this.#stream.send(response)) return;
    this.#isUnread = true;
    this.#connection.holdStreams();
  }
}
