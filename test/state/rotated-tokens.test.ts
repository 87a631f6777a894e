/** Copies of one request that carry different tokens, as after a token has been rotated. */
import { describe, expect, test } from "vitest";
import {
  type AccessChange,
  type Caller,
  type Command,
  type CommandResult,
  type RequestIdentity,
  SINCE,
} from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const CLIENT = "00000000000000c1";
const numbered = (number: number): RequestIdentity => ({ client: CLIENT, number, low: 1 });
const IDENTITIES = {
  "a request ID": numbered(1),
  "an idempotency key": { key: "order-42", fingerprint: "f" },
};
const APPEND = { kind: "kv.append", prefix: "log", value: "a" } as const;
const WINDOW = 8;

/** Access control is on, and `ana` is an administrator with the tokens `old` and `fresh`. */
class World extends Driver {
  readonly old: Caller;
  readonly fresh: Caller;

  constructor(format?: number, limits = {}) {
    super({ requestWindowPerClient: WINDOW, ...limits });
    this.format = format ?? this.format;
    for (const user of ["root", "ana"]) this.change({ kind: "user.add", user, password: "" });
    this.change({ kind: "user.grant", user: "ana", role: "root" });
    this.old = this.#token("o");
    this.fresh = this.#token("f");
    this.change({ kind: "auth.configure", mode: "on" });
  }

  change(change: AccessChange): CommandResult {
    const caller = { user: this.machine.access.users.get("root")?.id ?? 0, credential: 0 };
    return this.answer({ command: { kind: "access.change", change }, caller });
  }

  revokeOld(): void {
    this.change({ kind: "token.revoke", id: this.old.credential });
  }

  /** Returns the error code, or the kind of the result. */
  send(caller: Caller, request: RequestIdentity, command: Command = APPEND): string {
    const result = this.answer({ command, request, caller });
    return result.kind === "refused" ? result.code : result.kind;
  }

  #token(letter: string): Caller {
    const token = { user: "ana", hash: letter.repeat(32), label: "", ttlMs: 60_000, passwordId: 0 };
    const made = this.change({ kind: "token.create", ...token });
    if (made.kind !== "accessChanged") throw new Error(made.kind);
    return { user: this.machine.access.users.get("ana")!.id, credential: made.id };
  }
}

describe.each(Object.entries(IDENTITIES))("a write with %s", (_name, request) => {
  test("succeeds with the new token after a rejection, and later copies change nothing", () => {
    const world = new World();
    world.revokeOld();
    expect(world.send(world.old, request)).toBe("NOT_AUTHENTICATED");
    world.machine = restored(world.machine, 1_000);
    const { revision } = world.machine;
    for (const caller of [world.fresh, world.old, world.fresh])
      expect(world.send(caller, request)).toBe("append");
    expect(world.machine.revision).toBe(revision + 1);
  });

  test("that preceded the revocation is not executed again with the new token", () => {
    const world = new World();
    const first = world.answer({ command: APPEND, request, caller: world.old });
    world.revokeOld();
    for (const caller of [world.old, world.fresh])
      expect(world.answer({ command: APPEND, request, caller })).toEqual(first);
  });

  test("stays denied after PERMISSION_DENIED, even if the permission is granted later", () => {
    const world = new World();
    world.change({ kind: "user.revoke", user: "ana", role: "root" });
    expect(world.send(world.old, request)).toBe("PERMISSION_DENIED");
    world.change({ kind: "user.grant", user: "ana", role: "root" });
    expect(world.send(world.fresh, request)).toBe("PERMISSION_DENIED");
  });

  test("stays rejected on the previous format, as on members of the previous release", () => {
    const world = new World(SINCE.retryAfterLogin - 1);
    world.revokeOld();
    for (const caller of [world.old, world.fresh])
      expect(world.send(caller, request)).toBe("NOT_AUTHENTICATED");
  });
});

describe("a waiting claim of a busy client", () => {
  const claim = {
    kind: "queue.claim",
    name: "q",
    lease: { id: "1", ttlMs: 10_000 },
    limit: 1,
    asksAgain: true,
  } as const;

  /** The client's window overflows, so its floor passes the claim. */
  function waiting(): World {
    const world = new World();
    expect(world.send(world.old, numbered(1), claim)).toBe("claimed");
    for (let number = 2; number < 4 * WINDOW; number++) world.send(world.old, numbered(number));
    expect(world.send(world.old, numbered(2))).toBe("REQUEST_EXPIRED");
    world.revokeOld();
    return world;
  }

  test("keeps its place in the window when a copy is rejected", () => {
    const world = waiting();
    const { bytes } = world.machine.state.dedup;
    expect(world.send(world.old, numbered(1), claim)).toBe("NOT_AUTHENTICATED");
    expect(world.machine.state.dedup.bytes).toBe(bytes);
    expect(restored(world.machine, 1_000).hash()).toEqual(world.machine.hash());
    expect(world.send(world.fresh, numbered(1), claim)).toBe("claimed");
  });

  test.each([numbered(100), IDENTITIES["an idempotency key"]])(
    "keeps its final result when the request %j is rejected next",
    request => {
      const world = waiting();
      world.send(world.fresh, numbered(1), { ...claim, asksAgain: false });
      const { bytes } = world.machine.state.dedup;
      expect(world.send(world.old, request)).toBe("NOT_AUTHENTICATED");
      expect(world.machine.state.dedup.bytes).toBe(bytes);
    },
  );
});

// A cleanup gets a window even in a full state, so its rejections could grow without a limit.
test("a rejected delete leaves no window in a full state", () => {
  const world = new World(undefined, { maxStateBytes: 200_000 });
  world.revokeOld();
  const fill = { kind: "kv.append", prefix: "log", value: "x".repeat(1_000) } as const;
  const client = (n: number) => ({ client: n.toString(16).padStart(16, "0"), number: 1, low: 1 });
  let n = 1;
  while (world.send(world.fresh, client(n++), fill) !== "REQUESTS_FULL")
    expect(n).toBeLessThan(5_000);
  const { clients } = world.machine.state.dedup;
  const remove = { kind: "kv.delete", span: { key: "a" } } as const;
  expect(world.send(world.old, client(n), remove)).toBe("NOT_AUTHENTICATED");
  expect(world.machine.state.dedup.clients).toBe(clients);
});
