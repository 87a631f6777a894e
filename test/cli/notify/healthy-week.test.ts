/**
 * A healthy week causes no message. The wall clocks skip the idle hours, unless `TEST_EFFORT` is at
 * least 100, because all of a week's keep-alives and polls take minutes of CPU time.
 */
import { expect, test } from "vitest";
import { cases } from "../../effort.js";
import { MINUTE, Rig } from "./rig.js";

const DAY = 24 * 60 * MINUTE;
const SKIPS_IDLE_TIME = cases(1) < 100;

test(
  "a healthy week with retries and restarts causes no message and misses no heartbeat",
  async () => {
    const rig = new Rig(3);
    const { client } = rig.host(await rig.enableAccessControl(await rig.operator(), 90 * DAY));
    const login = { token: (await rig.until(client.call("token.create", {}))).token };
    for (let count = 0; count < 2; count++) rig.start({}, login);
    const done = { nightly: 0, weekdays: 0, weekly: 0, items: 0 };
    const queue = client.queue("mails");
    void queue.work(() => void done.items++);
    for (const [job, days] of [
      ["nightly", "*"],
      ["weekdays", "1-5"],
      ["weekly", "0"],
    ] as const)
      void client.schedule(job, { cron: `0 0 * * ${days}`, retries: 1 }).work(
        async ({ attempt }) => {
          if (job === "weekly" && attempt === 1) throw new Error("try again");
          await client.lock("database").run(() => queue.push(job));
          done[job]++;
        },
        { onError() {} },
      );
    await rig.advance(10_000);
    for (let day = 0; day < 7; day++) {
      const idleMs = DAY - (rig.loop.wallMs() % DAY) - MINUTE / 2;
      if (SKIPS_IDLE_TIME) rig.loop.shiftWall(idleMs);
      else await rig.advance(idleMs);
      await rig.advance(2 * MINUTE);
      rig.nodes[day]?.kill();
      await rig.advance(20_000);
      rig.nodes[day]?.start();
      if (day === 4) {
        rig.sender?.stop.abort();
        rig.start({}, login);
      }
      await rig.advance(MINUTE / 2);
    }
    expect(rig.received).toEqual([]);
    expect(done).toEqual({ nightly: 7, weekdays: 5, weekly: 1, items: 13 });
    const beats = [...rig.heartbeatsMs, rig.loop.monotonicMs()];
    expect(Math.max(...beats.map((ms, at) => ms - (beats[at - 1] ?? 0)))).toBeLessThan(2 * MINUTE);
  },
  cases(60_000) + 60_000,
);
