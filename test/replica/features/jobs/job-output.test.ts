/** The operations that store and return a job's description and the output of its attempts. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { shownNote } from "../../../../src/replica/diagnosis/findings/words.js";
import { nodeBytes } from "../../../../src/server/ports/index.js";
import { SINCE } from "../../../../src/state/index.js";
import { JobWorld } from "../../job-world.js";
import { MixedCluster } from "../../mixed-cluster.js";

const job = "report";

class World extends JobWorld {
  /** Runs the time `seconds`. With `output`, it attaches that text first. */
  run(seconds: number, outcome: "done" | "failed" | "release", output?: string): void {
    const { key } = this.result(this.claimAt(seconds));
    const client = this.client();
    if (output !== undefined) client.call("job.attach", { key, output, note: "killed" });
    if (outcome === "release") this.result(client.call("lock.release", { key }));
    else this.result(client.call("slot.finish", { key, outcome }));
  }

  /** Fails the time `seconds` with `note`, and returns the note that the cluster has stored. */
  storedNote(seconds: number, note: string): string | undefined {
    const { key } = this.result(this.claimAt(seconds));
    this.result(this.client().call("slot.finish", { key, outcome: "failed", note }));
    return this.read().run?.note;
  }

  read(params: Partial<ParamsOf<"job.output">> = {}) {
    return this.result(this.client().call("job.output", { job, ...params }));
  }

  outputAt(seconds: number): string | undefined {
    const attempt = this.read({ slot: this.zeroMs + seconds * 1000 }).run?.attempts.at(-1);
    return attempt?.output ?? attempt?.missing;
  }

  describe(params: Partial<ParamsOf<"job.describe">>) {
    return this.result(this.client().call("job.describe", { job, ...params }));
  }
}

test("the last run is the run that ended last, and missing output is explained", () => {
  const s = new World({ external: true }, 1);
  s.at(75);
  s.run(20, "done", "old");
  s.run(40, "failed", "url=https://ana:hunter2@db/");
  s.run(50, "failed");
  s.run(10, "done", "new");
  s.result(s.claimAt(70));
  expect(s.read().run?.attempts[0]?.output).toBe("new");
  expect(s.read({ failed: true }).run?.slot).toBe(s.zeroMs + 50_000);
  expect([20, 40, 50, 70].map(at => s.outputAt(at))).toEqual([
    ...["dropped", "url=https://ana:***@db/", "notStored", "running"],
  ]);
  expect(s.read({ slot: s.zeroMs + 30_000 }).run).toMatchObject({ state: "missed", attempts: [] });
});

test("an attached note applies only to an attempt that ends without an outcome", () => {
  const s = new World({ external: true }, 1);
  s.run(10, "failed", "");
  expect(s.read().run?.note).toBeUndefined();
  s.run(20, "release", "");
  expect(s.read().run).toMatchObject({ state: "abandoned", note: "killed" });
});

test("secrets are masked in the note of a failure and in an attached note", () => {
  const s = new World({ external: true }, 1);
  expect(s.storedNote(10, "cannot open pg://ana:hunter2@db")).toBe("cannot open pg://ana:***@db");
  const { key } = s.result(s.claimAt(20));
  s.result(s.client().call("job.attach", { key, note: "killed: password=hunter2" }));
  s.result(s.client().call("lock.release", { key }));
  expect(s.read().run?.note).toBe("killed: password=***");
});

test("a private job's failure note keeps only the exit code or the time limit", () => {
  const s = new World({ external: true }, 1);
  s.describe({ private: true });
  const limit = "the run exceeded its time limit (maxRun) of 1.5 s";
  const notes = ["no account for Ana", limit, "the command's exit code was 8: Ana"];
  expect(notes.map((note, at) => s.storedNote(10 * (at + 1), note))).toEqual([
    ...["the function failed", limit, "the command's exit code was 8"],
  ]);
});

test("a job stays private until a description says explicitly that it is not", () => {
  const s = new World({ external: true }, 1);
  s.describe({ private: true });
  s.describe({ description: "billing" });
  expect(s.do("job.get")).toMatchObject({ description: "billing", private: true });
  s.describe({ private: false });
  expect(s.storedNote(10, "no account for Ana")).toBe("no account for Ana");
});

test("a description without the setting keeps the privacy of a concurrent description", () => {
  const s = new World({ external: true }, 1);
  const calls = [{ private: true }, { description: "billing" }].map(params =>
    s.client().call("job.describe", { job, ...params }),
  );
  for (const call of calls) s.result(call);
  expect(s.do("job.get")).toMatchObject({ description: "billing", private: true });
});

test("a job also stays private while the cluster is on the previous format", () => {
  const s = new MixedCluster([3], 3, SINCE.keptPrivacy - 1);
  expect(s.put().at(-1)).toBe(SINCE.keptPrivacy - 1);
  const client = s.client();
  s.result(client.call("job.define", { job, cron: "@daily" }));
  for (const params of [{ private: true }, { description: "billing" }])
    s.result(client.call("job.describe", { job, ...params }));
  const status = s.result(client.call("job.get", { job }));
  expect(status).toMatchObject({ description: "billing", private: true });
});

test("the output of a private job does not enter the log", () => {
  const s = new World({ external: true }, 1);
  const isLogged = (text: string): boolean =>
    s.log(1).appends.some(entry => Buffer.from(entry).includes(text));
  s.run(10, "failed", "weather");
  s.describe({ private: true });
  s.run(20, "failed", "salary");
  expect(["weather", "salary"].map(isLogged)).toEqual([true, false]);
});

test("making a job private deletes its output, and forgetting it deletes its description", () => {
  const s = new World({ external: true }, 1);
  s.run(10, "failed", "secret");
  s.describe({ description: "backup.sh", source: "crontab:3", private: true });
  s.run(20, "failed", "secret");
  expect([s.outputAt(10), s.outputAt(20)]).toEqual(["private", "private"]);
  expect(s.do("job.get")).toMatchObject({ description: "backup.sh", source: "crontab:3" });
  s.do("job.forget");
  s.define();
  expect(s.do("job.get")).not.toHaveProperty("description");
});

test("reading output needs the permission read, although any worker sees the description", () => {
  const s = new World({ external: true }, 1);
  s.run(10, "failed", "secret");
  s.describe({ description: "backup.sh" });
  const admin = s.client();
  const codes = (["lock", "write", "read"] as const).map(verb => {
    s.result(admin.call("user.add", { user: verb }));
    s.result(admin.call("role.add", { role: verb }));
    s.result(admin.call("role.grant", { role: verb, verbs: [verb], prefix: `${job}/` }));
    s.result(admin.call("user.grant", { user: verb, role: verb }));
    return () => {
      const user = s.known({ certificate: verb });
      expect(s.result(user.call("job.get", { job })).description).toBe("backup.sh");
      return s.code(user.call("job.output", { job }));
    };
  });
  s.result(admin.call("user.add", { user: "root", password: "secret of root" }));
  s.result(admin.call("auth.configure", { mode: "on" }));
  expect(codes.map(code => code())).toEqual(["PERMISSION_DENIED", "PERMISSION_DENIED", "ok"]);
});

test("a finding keeps the beginning and the end of a long note", () => {
  const note = `exit code 1: ${"frame | ".repeat(100)}KeyError: 'id'`;
  expect(shownNote(nodeBytes, note)).toMatch(/^exit code 1: .{300,400}KeyError: 'id'$/);
});
