/** The schedules that `job.define` accepts. An ambiguous schedule must already be stored. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { ADMIN_TOKEN, Cluster } from "../../cluster.js";

const LAST_DAY = "0 3 L * *";
/** Both spellings are stored as the first text, and only the second is ambiguous. */
const [PLAIN, AMBIGUOUS_SPELLING] = ["0 3 * * */2", "0 3 ? * */2"];

class World extends Cluster {
  constructor(nodes = 3) {
    super(nodes);
    // The members first agree on the newest log entry format.
    this.loop.advance(1_000);
  }

  /** Returns "ok", or the failure's code and message. */
  define(params: Partial<ParamsOf<"job.define">>, client = this.client(2)): string {
    const asked = client.call("job.define", { job: "report", ...params });
    const code = this.code(asked);
    return asked.outcome?.ok === false ? `${code}: ${asked.outcome.failure.message}` : code;
  }

  get stored(): string | undefined {
    return this.machines[0]!.state.jobs.get("report")?.definition.cron;
  }
}

test.each([1, 3])("a cluster of %i makes a run due on the last day of the month", nodes => {
  const s = new World(nodes);
  const now = new Date(s.loop.wallMs());
  expect(s.define({ cron: "59 59 23 L * ?" }, s.client())).toBe("ok");
  const { nextRunAtMs } = s.result(s.client().call("job.get", { job: "report" }));
  expect(nextRunAtMs).toBe(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + 1) - 1_000);
});

test.each([LAST_DAY, "0 3 * * 5L", "0 3 * * mon,fri#2"])(
  "a job with %j is created while one of three members is down",
  cron => {
    const s = new World();
    s.logs.isolate(s.log(3));
    expect(s.define({ cron })).toBe("ok");
    expect(s.stored).toBe(cron);
  },
);

test("an expression whose days differ in Spring is rejected for a new or changed schedule", () => {
  const s = new World();
  const cron = "0 0 3 1-7 * mon";
  const AMBIGUOUS = /^INVALID_PARAMETER: ambiguous cron expression/;
  for (const more of [{}, { ifAbsent: true }, { external: true }])
    expect(s.define({ cron, ...more })).toMatch(AMBIGUOUS);
  expect(s.define({ cron: "@daily" })).toBe("ok");
  expect(s.define({ cron })).toMatch(AMBIGUOUS);
  expect(s.define({ cron, ifAbsent: true })).toBe("ok");
  expect(s.stored).toBe("@daily");
});

test("a stored ambiguous expression can be declared again, even while a member is down", () => {
  const s = new World();
  expect(s.define({ cron: PLAIN })).toBe("ok");
  s.logs.isolate(s.log(3));
  expect(s.define({ cron: AMBIGUOUS_SPELLING, retries: 2 })).toBe("ok");
  expect(s.define({ cron: "0 4 ? * */2" })).toMatch(/^INVALID_PARAMETER/);
});

test("later writes to the job do not overtake a stored ambiguous expression", () => {
  const s = new World();
  const client = s.client(2);
  expect(s.define({ cron: PLAIN }, client)).toBe("ok");
  const calls = [
    client.call("job.define", { job: "report", cron: AMBIGUOUS_SPELLING, retries: 2 }),
    client.call("job.forget", { job: "report" }),
  ];
  expect([...calls.map(call => s.code(call)), s.stored]).toEqual(["ok", "ok", undefined]);
});

test("a member that has yet to apply a stored ambiguous expression asks for a retry", () => {
  const s = new World();
  const log = s.log(2);
  log.lagging = true;
  expect(s.define({ cron: PLAIN }, s.client())).toBe("ok");
  s.loop.after(100, () => {
    log.lagging = false;
    log.catchUp();
  });
  expect(s.define({ cron: AMBIGUOUS_SPELLING })).toMatch(/^UNAVAILABLE: .* nothing was done/);
  expect(s.define({ cron: AMBIGUOUS_SPELLING })).toBe("ok");
});

test("a definition ignores a cancellation, because it may repeat one that took effect", () => {
  const s = new World();
  const asked = s.client(2).call("job.define", { job: "report", cron: LAST_DAY });
  s.loop.after(1, () => asked.call.cancel());
  s.loop.advance(1_000);
  expect([s.code(asked), s.stored]).toEqual(["ok", LAST_DAY]);
});

test("later writes to the job do not overtake the definition", () => {
  const s = new World();
  const client = s.client(2);
  const define = (cron: string) => client.call("job.define", { job: "report", cron });
  const calls = [define(LAST_DAY), define("0 4 * * 5L"), define("@daily")];
  expect(s.code(client.call("job.pause", { job: "report" }))).toBe("ok");
  expect(calls.map(call => s.code(call))).toEqual(["ok", "ok", "ok"]);
  expect(s.stored).toBe("@daily");
  const last = [define(LAST_DAY), client.call("job.forget", { job: "report" })];
  expect([...last.map(call => s.code(call)), s.stored]).toEqual(["ok", "ok", undefined]);
});

test("a user without permission does not learn whether a job has an ambiguous expression", () => {
  const s = new World();
  const admin = s.known({ token: ADMIN_TOKEN });
  s.result(admin.call("user.add", { user: "root" }));
  s.result(admin.call("user.grant", { user: "root", role: "root" }));
  s.result(admin.call("user.add", { user: "guest" }));
  const { token } = s.result(admin.call("token.create", { user: "guest" }));
  s.result(admin.call("auth.configure", { mode: "on" }));
  const user = s.known({ token });
  expect(s.define({ cron: AMBIGUOUS_SPELLING }, user)).toMatch(/^PERMISSION_DENIED/);
  expect(s.define({ cron: PLAIN }, admin)).toBe("ok");
  expect(s.define({ cron: AMBIGUOUS_SPELLING }, user)).toMatch(/^PERMISSION_DENIED/);
});
