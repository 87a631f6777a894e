/** Elections without a declaration whose leaders keep failing. */
import { describe, expect, test } from "vitest";
import {
  FailureSeries,
  MAX_OBSERVED,
} from "../../../src/replica/features/activity/failure-series.js";
import type { ReadonlyState, RequestEnd } from "../../../src/state/index.js";
import { HOUR, MINUTE, Situation } from "./situation.js";

const name = "relay";

interface Term {
  readonly value?: string;
  readonly error?: string;
  readonly hasProgress?: boolean;
  readonly isAsked?: boolean;
}

class Election extends Situation {
  readonly #lease = this.alive("web1");

  lead(value = "web1"): string {
    const granted = this.do("election.campaign", { name, value, lease: this.#lease });
    return (granted as { key: string }).key;
  }

  end(key: string, error: string): void {
    if (error) this.do("lock.annotate", { key, progress: `the holder failed: ${error}` });
    this.do("election.resign", { key });
  }

  terms(count: number, heldMs: number, term: Term = {}): this {
    const { value, error = "no login", hasProgress, isAsked } = term;
    for (let n = 0; n < count; n++) {
      this.pass(3_000);
      const key = this.lead(value);
      this.pass(heldMs);
      if (hasProgress) this.do("lock.annotate", { key, progress: `row ${key}` });
      if (isAsked) this.do("lock.yield", { key });
      this.end(key, error);
    }
    return this;
  }

  enlist(): void {
    const params = { name: "fleet", value: "web2", lease: this.alive("web2"), waitMs: -1 };
    this.s.client(this.nodes).call("election.campaign", params);
    this.pass(10);
  }

  /** Replaces each candidate. Its database pool closes first, so its term ends with an error. */
  deploy(size: number): void {
    for (let n = 0; n < size; n++) {
      this.enlist();
      this.pass(15_000);
      this.end(this.do("lock.inspect", { name: "fleet" }).holders[0]!.key, "the pool is closed");
    }
  }

  declare(permanent: boolean): this {
    this.do("diagnosis.expect", { kind: "lock", name, permanent });
    return this;
  }

  codes(): string[] {
    return this.findings().map(({ code }) => code);
  }
}

describe("an election without a declaration", () => {
  test("has a warning with its error on every node, also after a change of the cluster's leader", () => {
    const w = new Election().terms(3, 20_000);
    w.s.logs.elect(w.s.log(2));
    w.terms(2, 20_000);
    const cause = expect.stringMatching(/leaders keep failing.* 5 terms .* Its error: "no login"/);
    for (const node of [1, 2, 3]) {
      const client = w.s.client(node);
      expect(w.s.result(client.call("diagnosis.list", {})).findings).toMatchObject([
        { code: "no-holder", severity: "warning", kind: "lock", name, cause },
      ]);
      const explained = w.s.result(client.call("diagnosis.explain", { name }));
      expect(explained).toMatchObject({ needsPerson: true, answer: cause });
    }
  });

  // biome-ignore format: one situation per line.
  test.each<[string, (w: Election) => unknown]>([
    ["four terms fail", w => w.terms(4, 30_000)],
    ["the failures last for less than a minute", w => w.terms(15, 0)],
    ["the terms are short and report no error", w => w.terms(25, 0, { error: "" })],
    ["the requests publish no value", w => w.terms(9, 30_000, { value: "" })],
    ["the leaders report progress before their errors", w => w.terms(9, 30_000, { hasProgress: true })],
    ["the leaders yield with an error", w => w.terms(9, 30_000, { isAsked: true })],
    ["each term lasts for minutes", w => w.terms(9, 4 * MINUTE)],
    ["a short term without an error has ended the series", w => w.terms(5, 30_000).terms(1, 0, { error: "" })],
    ["only its removed declaration made the terms failures", w => w.declare(true).terms(25, 0, { error: "" }).declare(false)],
  ])("has no finding if %s", (_, play) => {
    const w = new Election();
    play(w);
    expect(w.codes()).toEqual([]);
    expect(w.do("diagnosis.explain", { name }).findings).toEqual([]);
  });

  test("loses its warning ten minutes after the last failed term, but still shows the error", () => {
    const w = new Election().terms(5, 30_000);
    w.pass(10 * MINUTE - 5_000);
    expect(w.codes()).toEqual(["no-holder"]);
    w.pass(10_000);
    expect(w.codes()).toEqual([]);
    expect(w.do("diagnosis.explain", { name }).answer).toContain('after the error "no login"');
  });

  test("loses its warning when a leader outlasts the failed terms", () => {
    const w = new Election().terms(5, 30_000);
    w.lead();
    w.pass(30_000);
    expect(w.codes()).toEqual(["no-holder"]);
    w.pass(20_000);
    expect(w.codes()).toEqual([]);
  });

  test("keeps one warning when it is declared, and when the declaration is removed", () => {
    const w = new Election().terms(5, 30_000);
    const same = [{ code: "no-holder", kind: "lock" }];
    expect(w.declare(true).findings()).toMatchObject(same);
    expect(w.terms(5, 30_000).findings()).toMatchObject(same);
    expect(w.declare(false).findings()).toMatchObject(same);
  });

  test("enters the history although it is free at every sample", () => {
    const w = new Election().terms(25, 0);
    w.pass(HOUR);
    expect(w.pastWarnings()).toMatchObject([{ code: "no-holder", name }]);
  });

  test("shows its errors only to users who may see it", () => {
    const w = new Election().terms(5, 30_000);
    for (const user of ["root", "relay", "other"]) {
      w.do("user.add", { user, password: user });
      if (user !== "root") {
        w.do("role.add", { role: user });
        w.do("role.grant", { role: user, verbs: ["lock"], prefix: user });
      }
      w.do("user.grant", { user, role: user });
    }
    w.do("auth.configure", { mode: "on" });
    const seenBy = (user: string): boolean[] => {
      const client = w.s.known({ user, password: user });
      const calls = [
        client.call("diagnosis.list", {}),
        client.call("diagnosis.explain", { name }),
        client.call("lock.inspect", { name }),
      ] as const;
      return calls.map(
        call => w.s.code(call) === "ok" && JSON.stringify(w.s.result(call)).includes("no login"),
      );
    };
    expect(seenBy("relay")).toEqual([true, true, true]);
    expect(seenBy("other")).toEqual([false, false, false]);
  });
});

test("the recent grants show the errors of leaders without their secrets", () => {
  const w = new Election().terms(1, 0, { error: "postgres://app:hunter2@db is down" });
  w.terms(1, 0, { error: "" }).terms(1, 0, { value: "" }).terms(1, HOUR);
  expect(w.do("lock.inspect", { name }).recent.map(({ error }) => error)).toEqual([
    "no login",
    undefined,
    undefined,
    expect.stringMatching(/^(?!.*hunter2)postgres.* is down$/),
  ]);
});

test("deployments, short terms and a mutex that sometimes throws stay quiet for a week", () => {
  const w = new Election({}, 1);
  for (let n = 0; n < 6; n++) w.enlist();
  for (let day = 0; day < 7; day++) {
    // The second deployment is a rollback.
    w.deploy(6);
    w.deploy(6);
    expect(w.codes()).toEqual([]);
    for (let n = 0; n < 6; n++) w.terms(9, 100, { error: "" }).terms(1, 100);
    expect(w.codes()).toEqual([]);
    w.terms(9, 10_000, { value: "" });
    expect(w.codes()).toEqual([]);
    w.terms(9, 100, { value: "", error: "" }).pass(23 * HOUR);
    expect(w.pastWarnings()).toEqual([]);
    w.pass(HOUR);
  }
});

test("the observations of elections are bounded, and a snapshot ends their series", () => {
  const state = { expectations: { lock: new Map() }, clusterTimeMs: 0 } as unknown as ReadonlyState;
  const series = new FailureSeries();
  const progress = "the holder failed: boom";
  const fail = (name: string, token: number): void =>
    series.grantEnded(state, { name, token, heldMs: 0, progress, hasValue: true } as RequestEnd);
  for (let token = 0; token < MAX_OBSERVED; token++) fail(`${token}`, token);
  fail("0", -1);
  fail(name, -2);
  expect(["0", "1"].map(one => series.failedElection(one, 0)?.count)).toEqual([2, undefined]);
  expect([series.errorOf("1", 1), series.errorOf("2", 2)]).toEqual([undefined, "boom"]);
  expect(series.errorOf(name, 2)).toBeUndefined();
  series.restored();
  expect(series.failingElections(0)).toEqual([]);
});
