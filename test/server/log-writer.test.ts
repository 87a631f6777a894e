/** LogWriter on a descriptor that accepts only what the test allows. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LogWriter, MAX_WAITING_BYTES, type WriteLater } from "../../src/server/log-writer.js";

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

/** What each write accepts: a number of bytes, or an error code. */
class Scripted {
  written = "";
  attempts = 0;
  room: number | string = Number.POSITIVE_INFINITY;
  readonly failed: string[] = [];
  readonly dropped: number[] = [];
  readonly log = new LogWriter(bytes => this.#write(bytes), {
    failed: error => this.failed.push(error.code ?? "none"),
    dropped: count => {
      this.dropped.push(count);
      this.log.write(`${count} were dropped\n`);
    },
  });

  #write(bytes: Uint8Array): number {
    this.attempts += 1;
    const code = this.room === 0 ? "EAGAIN" : this.room;
    if (typeof code === "string") throw Object.assign(new Error(`${code}: scripted`), { code });
    const taken = bytes.subarray(0, code);
    this.written += Buffer.from(taken).toString();
    this.room = code - taken.length;
    return taken.length;
  }
}

/** 1,023 bytes and a line feed. */
const long = (mark: string): string => `${mark.padEnd(1_023, ".")}\n`;
const LINES_THAT_WAIT = MAX_WAITING_BYTES / 1_024;

test("a line is written when the call returns, so that it survives the end of the process", () => {
  const to = new Scripted();
  to.log.write("one\n");
  expect(to.written).toBe("one\n");
  expect(vi.getTimerCount()).toBe(0);
});

test("lines that a full pipe does not take wait, in order, and are written when it is read", () => {
  const to = new Scripted();
  to.room = 6;
  for (const line of ["one\n", "two\n", "three\n"]) to.log.write(line);
  expect(to.written).toBe("one\ntw");
  to.room = Number.POSITIVE_INFINITY;
  to.log.write("four\n");
  vi.advanceTimersByTime(1_000);
  expect(to.written).toBe("one\ntwo\nthree\nfour\n");
  expect(to.failed).toEqual([]);
  expect(to.dropped).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});

test("a pipe that reports 0 written bytes causes no endless loop", () => {
  const to = new LogWriter(() => 0, { failed: () => {}, dropped: () => {} });
  to.write("one\n");
  expect(vi.getTimerCount()).toBe(1);
});

test("lines beyond the limit are dropped, and one line reports their number as soon as possible", () => {
  const to = new Scripted();
  to.room = 0;
  for (let i = 0; i < LINES_THAT_WAIT; i++) to.log.write(long(`kept ${i}`));
  for (let i = 0; i < 3; i++) to.log.write(long("lost"));
  to.room = MAX_WAITING_BYTES / 4;
  vi.advanceTimersByTime(1_000);
  to.log.write("lost as well: what waits is still more than half\n");
  expect(to.dropped).toEqual([]);
  to.room = Number.POSITIVE_INFINITY;
  vi.advanceTimersByTime(1_000);
  to.log.write("after\n");
  const said = to.written.split("\n").map(line => line.replace(/\.+$/, ""));
  const kept = Array.from({ length: LINES_THAT_WAIT }, (_, i) => `kept ${i}`);
  expect(said).toEqual([...kept, "4 were dropped", "after", ""]);
  expect(to.dropped).toEqual([4]);
});

test("a line that is longer than the limit is counted, and blocks nothing", () => {
  const to = new Scripted();
  to.log.write("x".repeat(MAX_WAITING_BYTES + 1));
  to.log.write("after\n");
  expect(to.written).toBe("1 were dropped\nafter\n");
});

test("a full disk is reported once, retried now and then, and reported again after it had space", () => {
  const to = new Scripted();
  to.room = 2; // the last bytes of the last page
  to.log.write("one\n");
  expect(to.written).toBe("on");
  to.room = "ENOSPC";
  vi.advanceTimersByTime(1_000);
  expect(to.failed).toEqual(["ENOSPC"]);
  const attempts = to.attempts;
  for (let i = 0; i < 100; i++) to.log.write(`${i}\n`);
  vi.advanceTimersByTime(10_000);
  expect(to.attempts - attempts).toBeLessThanOrEqual(10);
  expect(to.failed).toEqual(["ENOSPC"]);
  to.room = Number.POSITIVE_INFINITY;
  vi.advanceTimersByTime(1_000);
  const rest = Array.from({ length: 100 }, (_, i) => `${i}\n`).join("");
  expect(to.written).toBe(`one\n${rest}`);
  to.room = "ENOSPC";
  to.log.write("again\n");
  expect(to.failed).toEqual(["ENOSPC", "ENOSPC"]);
});

test("last lines are written within their time if the reader is only slow", async () => {
  const to = new Scripted();
  to.room = 0;
  to.log.write("last\n");
  const written = to.log.written(100);
  await vi.advanceTimersByTimeAsync(20);
  to.room = Number.POSITIVE_INFINITY;
  await vi.advanceTimersByTimeAsync(20);
  await written;
  expect(to.written).toBe("last\n");
});

test.each([
  [0, 110],
  ["ENOSPC", 0],
])("last lines are not waited for beyond their time: %s", async (room, withinMs) => {
  const to = new Scripted();
  to.room = room;
  to.log.write("last\n");
  let over = false;
  void to.log.written(100).then(() => {
    over = true;
  });
  await vi.advanceTimersByTimeAsync(withinMs);
  expect(over).toBe(true);
  expect(to.written).toBe("");
});

/** A file on a disk that completes a write only when the test says so. */
function slowFile() {
  const file = { onMainThread: "", failed: [] as unknown[] };
  const writes: { readonly text: string; readonly done: Parameters<WriteLater>[1] }[] = [];
  const log = new LogWriter(
    bytes => {
      file.onMainThread += Buffer.from(bytes).toString();
      return bytes.length;
    },
    {
      failed: error => file.failed.push(error.code),
      dropped: count => log.write(`${count} lost\n`),
    },
    (bytes, done) => writes.push({ text: Buffer.from(bytes).toString(), done }),
  );
  return { file, writes, log };
}

test("lines for a file are written in order, one write at a time, and not on the main thread", () => {
  const { file, writes, log } = slowFile();
  log.write("one\n");
  vi.advanceTimersByTime(1);
  log.write("two\n");
  vi.advanceTimersByTime(10_000);
  writes[0]?.done(null, 2);
  vi.advanceTimersByTime(1);
  writes[1]?.done(Object.assign(new Error("full"), { code: "ENOSPC" }), 0);
  vi.advanceTimersByTime(2_000);
  expect(writes.map(({ text }) => text)).toEqual(["one\n", "e\ntwo\n", "e\ntwo\n"]);
  expect(file).toEqual({ onMainThread: "", failed: ["ENOSPC"] });
});

test("while a file stalls, lines beyond the limit are dropped and reported afterwards", () => {
  const { writes, log } = slowFile();
  for (let n = 0; n < LINES_THAT_WAIT; n++) log.write(long("x"));
  vi.advanceTimersByTime(1);
  log.write("too much\n");
  writes[0]?.done(null, MAX_WAITING_BYTES);
  vi.advanceTimersByTime(1);
  expect(writes[1]?.text).toBe("1 lost\n");
});

test("the last lines for a file are written before the process exits", () => {
  const { file, writes, log } = slowFile();
  log.write("fatal\n");
  log.flush();
  vi.advanceTimersByTime(1);
  expect([file.onMainThread, writes]).toEqual(["fatal\n", []]);
});
