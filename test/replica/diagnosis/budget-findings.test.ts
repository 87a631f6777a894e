/** The findings about shared budgets, and the consumers that they name. */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { PrefixTally } from "../../../src/replica/diagnosis/state/prefix-tally.js";
import type { StateLimits } from "../../../src/state/index.js";
import { ADMIN_TOKEN, type Client, Cluster } from "../cluster.js";

class World extends Cluster {
  readonly root = this.known({ token: ADMIN_TOKEN });

  constructor(limits: Partial<StateLimits> = {}) {
    super(1, {}, { maxStateBytes: 400_000, ...limits });
    this.loop.advance(1_000);
  }

  // biome-ignore lint/suspicious/noExplicitAny: the results of all operations
  do(operation: OperationName, params: object, client = this.root): any {
    return this.result(client.call(operation, params as never));
  }

  /** Repeats a call until it is rejected, and returns the error's code. */
  until(operation: OperationName, params: (n: number) => object): string {
    for (let n = 0; ; n++) {
      const code = this.code(this.root.call(operation, params(n) as never));
      if (code !== "ok") return code;
    }
  }

  budgets(client: Client = this.root): { code: string; cause: string; advice: string }[] {
    this.loop.advance(2_000);
    const { findings } = this.do("diagnosis.list", {}, client);
    return findings.filter(({ kind }: { kind: string }) => kind === "cluster");
  }

  team(user: string): Client {
    this.do("user.add", { user });
    this.do("role.add", { role: user });
    this.do("role.grant", { role: user, prefix: `${user}/`, verbs: ["read", "write"] });
    this.do("user.grant", { user, role: user });
    return this.known({ token: this.do("token.create", { user }).token });
  }
}

const VALUE = "v".repeat(2_000);
const containing = (text: string) => expect.stringContaining(text);

describe("a full budget names its largest consumer, and the advice makes room:", () => {
  test("keys", () => {
    const w = new World();
    w.do("kv.put", { key: "config/big", value: "v".repeat(50_000) });
    w.until("kv.put", n => ({ key: `app/cache/${n}`, value: VALUE }));
    expect(w.budgets()).toMatchObject([
      {
        code: "state-full",
        cause: expect.stringMatching(
          /keys with the prefix app\/cache\/ \(87 %\) and the key config\/big/,
        ),
        advice: containing("holdfast del app/cache/ --prefix."),
      },
    ]);
    expect(w.do("diagnosis.explain", { name: "other" }).answer).toContain("of its size limit");
    w.do("kv.delete", { prefix: "app/cache/" });
    expect(w.budgets()).toEqual([]);
  });

  test("keys below many prefixes, for which no complete command is given", () => {
    const w = new World();
    w.until("kv.put", n => ({ key: `prod/app${n % 30}/${n}`, value: VALUE }));
    expect(w.budgets()).toMatchObject([
      { cause: containing("with the prefix prod/ "), advice: containing("holdfast del PREFIX") },
    ]);
  });

  test("keys with a TTL, whose leases count with them", () => {
    const w = new World();
    w.until("kv.put", n => ({ key: `seen/${n}`, value: "", ttlMs: 600_000 }));
    expect(w.budgets()).toMatchObject([
      { cause: containing("seen/ (100 %)"), advice: containing("holdfast del seen/ --prefix") },
    ]);
  });

  test("locks that have used up the reserve of a state full of keys", () => {
    const w = new World();
    w.until("kv.put", n => ({ key: `cache/${n}`, value: VALUE }));
    const { lease } = w.do("lease.grant", { ttlMs: 600_000, owner: "leak" });
    w.until("lock.acquire", n => ({ name: `order/${n}`, lease }));
    expect(w.budgets()).toMatchObject([
      {
        cause: expect.stringMatching(
          /The reserve is \d+ % full.* lock requests with the prefix order\//,
        ),
        advice: containing("holdfast lease revoke --owned-by"),
      },
    ]);
  });

  test("a backlog", () => {
    const w = new World();
    expect(w.until("queue.push", () => ({ name: "mails", value: VALUE }))).toBe("QUEUE_FULL");
    expect(w.budgets()).toMatchObject([
      {
        code: "queue-share-full",
        cause: containing("the queue mails (100 %)"),
        advice: containing("holdfast queue purge mails --all"),
      },
    ]);
    w.do("queue.purge", { name: "mails" });
    expect(w.budgets()).toEqual([]);
  });

  test("dead items", () => {
    const w = new World();
    const name = "mails";
    w.do("queue.configure", { name, maxAttempts: 1 });
    w.until("queue.push", () => ({ name, value: VALUE }));
    const { lease } = w.do("lease.grant", { ttlMs: 600_000 });
    while (w.do("queue.inspect", { name }).ready > 1) {
      const [{ token }] = w.do("queue.claim", { name, lease }).items;
      w.do("queue.nack", { name, token });
    }
    const [finding] = w.budgets();
    expect(finding?.advice).toContain("holdfast queue purge mails --dead");
    expect(finding?.advice).not.toMatch(/--all|workers/);
  });

  test("dedupe keys of finished items", () => {
    const w = new World();
    const item = (n: number) => ({ name: "hooks", value: "", dedupeKey: `${n}`.padEnd(256, "x") });
    for (let n = 0; w.code(w.root.call("queue.push", item(n))) === "ok"; n++) {
      const { items } = w.do("queue.claim", { name: "hooks", ttlMs: 5_000 });
      w.do("queue.ack", { name: "hooks", token: items[0].token });
    }
    expect(w.budgets()).toMatchObject([
      {
        code: "queue-share-full",
        cause: containing("the dedupe keys of the queue hooks"),
        advice: containing("holdfast queue drop-keys hooks"),
      },
    ]);
    w.do("queue.dropkeys", { name: "hooks" });
    expect(w.budgets()).toEqual([]);
  });

  test("tenants that only wait for their rate window", () => {
    const [w, name] = [new World(), "mails"];
    w.do("queue.configuretenants", { name, label: "user", rateLimit: 5, rateWindowMs: 86_400_000 });
    w.until("queue.push", n => ({ name, value: "", labels: { user: `${n}` } }));
    expect(w.budgets()[0]?.advice).toContain("Start more workers");
    const push = (n: number) =>
      w.root.call("queue.push", { name, value: "", labels: { user: `u${n}` } });
    let n = 0;
    do {
      for (const { token } of w.do("queue.claim", { name, ttlMs: 5_000, limit: 100 }).items)
        w.do("queue.ack", { name, token });
    } while (w.code(push(n++)) === "ok");
    const [finding] = w.budgets();
    expect(finding?.cause).toContain("only wait for their rate window in the queue mails");
    expect(finding?.advice).not.toMatch(/purge|workers/);
    w.do("queue.configuretenants", { name, rateWindowMs: 1_000 });
    expect(w.budgets()).toEqual([]);
  });

  test("idle tenants with limits of their own", () => {
    const w = new World();
    w.do("queue.configuretenants", { name: "mails", label: "user" });
    w.until("queue.limittenant", n => ({ name: "mails", tenant: `${n}`, maxClaimed: 1 }));
    expect(w.budgets()[0]?.advice).toContain("--tenant TENANT --clear");
  });

  test("sequence keys", () => {
    const w = new World();
    expect(w.until("sequence.next", n => ({ name: "archive", key: `${n}` }))).toBe("STATE_FULL");
    expect(w.budgets()).toMatchObject([
      {
        code: "state-full",
        cause: containing("the keys of the sequence archive"),
        advice: containing("holdfast sequence drop-keys archive"),
      },
    ]);
    w.do("sequence.dropkeys", { name: "archive" });
    expect(w.budgets()).toEqual([]);
  });

  test("the responses to short-lived clients, which are critical before they stop locks", () => {
    const w = new World({ maxRequestClients: 10 });
    let clients = 0;
    const fromNewClient = (operation: OperationName, params: object): string => {
      const request = { client: (++clients).toString(16).padStart(16, "0"), number: 1, low: 1 };
      return w.code(w.root.call(operation, params as never, { request }));
    };
    const lock = { name: "rebuild", ttlMs: 3_600_000 };
    while (fromNewClient("kv.put", { key: "a", value: "" }) === "ok");
    expect(w.budgets()).toMatchObject([{ code: "responses-full", severity: "critical" }]);
    expect(fromNewClient("lock.acquire", lock)).toBe("ok");
    while (fromNewClient("lock.acquire", lock) === "LOCK_HELD");
    expect(w.budgets()).toMatchObject([
      {
        cause: containing("use 100 % of their space"),
        advice: containing("send an Idempotency-Key from short-lived processes"),
      },
    ]);
    const keyed = w.root.call("lock.acquire", { ...lock, name: "b" }, { idempotencyKey: "k" });
    expect(w.code(keyed)).toBe("ok");
  });

  test("the wait-for graph", () => {
    const w = new World({ maxEntangledEntries: 20 });
    const { lease } = w.do("lease.grant", { ttlMs: 60_000 });
    w.do("lock.acquire", { name: "stuck", ttlMs: 60_000 });
    for (let n = 0; n < 10; n++)
      w.root.call("lock.acquire", { names: ["stuck", `account/${n}`], lease, waitMs: 50_000 });
    expect(w.budgets()).toMatchObject([
      { code: "wait-graph-full", cause: containing("10 lock requests for the lock stuck (50 %)") },
    ]);
    w.do("lease.revoke", { lease });
    expect(w.budgets()).toEqual([]);
  });

  test("partition sets", () => {
    const w = new World({ maxStateBytes: 100_000_000 });
    for (let n = 0; n < 32; n++) {
      const { lease } = w.do("lease.grant", { ttlMs: 60_000 });
      w.do("partition.join", { name: `test-${n}`, count: 8_192, lease });
      w.do("lease.revoke", { lease });
    }
    expect(w.budgets()).toMatchObject([
      { code: "partitions-full", cause: containing("32 partition sets with the prefix test-") },
    ]);
    for (let n = 0; n < 4; n++) w.do("partition.forget", { name: `test-${n}` });
    expect(w.budgets()).toEqual([]);
  });

  test("leases", () => {
    const w = new World({ maxLeases: 20 });
    w.until("lease.grant", () => ({ ttlMs: 60_000, owner: "importer" }));
    expect(w.budgets()).toMatchObject([
      { code: "table-full", cause: containing("20 leases with the owner importer") },
    ]);
  });
});

test("a user sees that the state is full, but only the names that the user may read", () => {
  const w = new World();
  const [a, b] = [w.team("a"), w.team("b")];
  w.do("user.add", { user: "root" });
  w.do("auth.configure", { mode: "on" });
  for (let n = 0; n < 40; n++) w.do("queue.push", { name: "a/secret-mails", value: VALUE });
  for (let n = 0; n < 100; n++) w.do("lease.grant", { ttlMs: 60_000, owner: "secret-host" });
  w.until("kv.put", n => ({ key: `a/secret/${n}`, value: VALUE }));
  const names = (shown: unknown) => new Set(JSON.stringify(shown).match(/secret[\w/-]*/g));
  expect(names(w.budgets())).toEqual(new Set(["secret/", "secret-mails", "secret-host"]));
  expect(names(w.budgets(a))).toEqual(new Set(["secret/", "secret-mails"]));
  expect(w.budgets(b)).toMatchObject([{ code: "state-full", advice: containing("administrator") }]);
  const others = [w.do("diagnosis.history", {}, b), w.do("diagnosis.explain", { name: "b/x" }, b)];
  expect(names([w.budgets(b), others])).toEqual(new Set());
});

describe("a tally of prefixes", () => {
  const tally = (rows: Record<string, number>) => {
    const all = new PrefixTally(10);
    for (const name of Object.keys(rows).sort()) all.add(name, rows[name]!);
    return all
      .finish()
      .map(({ name, isPrefix, amount }) => `${name}${isPrefix ? "*" : ""} ${amount}`);
  };

  test.each<[Record<string, number>, string[]]>([
    [{ "a/b/1": 6, "a/b/2": 6, "a/c": 1 }, ["a/b/* 12"]],
    [{ "/a/1": 9, "/a/2": 9, "/b/1": 9, "/b/2": 8, "/c/db": 1 }, ["/a/* 18", "/b/* 17"]],
    [Object.fromEntries(Array.from({ length: 30 }, (_, n) => [`a/${n}`, 10])), ["a/* 300"]],
    [{ "a/x": 50, "a/y": 20, "a/z": 5 }, ["a/x 50", "a/y 20"]],
    [{ "user:1": 5, "user:2": 5, "user:3": 5, x: 6, y: 6 }, ["user:* 15", "* 12"]],
    [{ "/a/1": 9, "/a/2": 9, "/ab": 30 }, ["/ab 30", "/a/* 18"]],
  ])("of %j is %j", (rows, expected) => {
    expect(tally(rows)).toEqual(expected);
  });
});
