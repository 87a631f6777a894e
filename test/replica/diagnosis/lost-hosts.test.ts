/** The finding about a host of a crontab that has crashed and not returned. */
import { expect, test } from "vitest";
import { Story } from "./job-story.js";
import { MINUTE } from "./situation.js";

const JOBS = ["backup", "report"];

function begin(source = "/etc/app.crontab:1") {
  const s = new Story();
  for (const job of JOBS) {
    s.do("job.define", { job, cron: "0 0 29 2 *" });
    s.do("job.describe", { job, source });
  }
  const join = (owner: string): string => {
    const lease = s.alive(owner);
    for (const job of JOBS) s.s.client(3).call("job.claim", { job, lease, waitMs: 0 });
    s.pass(10);
    return lease;
  };
  join("app@web1:10");
  return { s, join, lease: join("app@web2:20") };
}

test("a lost host is reported once for all of its jobs, until a host joins", () => {
  const { s, join, lease } = begin();
  s.kill(lease);
  s.pass(MINUTE);
  expect(s.listed()).toEqual([]);
  s.pass(3 * MINUTE);
  expect(s.findings()).toMatchObject([
    { code: "host-lost", severity: "warning", cause: expect.stringContaining("host app@web2.") },
  ]);
  join("app@web3:30");
  expect(s.listed()).toEqual([]);
});

test("a host that restarted before its old lease expired is not lost", () => {
  const { s, join, lease } = begin();
  join("app@web2:21");
  s.kill(lease);
  s.pass(4 * MINUTE);
  expect(s.listed()).toEqual([]);
});

test("a worker that belongs to no crontab is not reported", () => {
  const { s, lease } = begin("");
  s.kill(lease);
  s.pass(4 * MINUTE);
  expect(s.listed()).toEqual([]);
});
