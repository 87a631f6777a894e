/** The frame with which the node closes a WebSocket after an error. */
import { expect, test } from "vitest";
import { API_LIMITS } from "../../src/api/limits.js";
import { Outgoing } from "../../src/api/websocket/outgoing.js";
import { Account } from "../../src/transport/memory/account.js";

const MIB = 1024 * 1024;

function outgoing(bufferedBytes: number) {
  const frames: unknown[] = [];
  const account = new Account();
  const clock = { monotonicMs: () => 0, after: () => () => {} };
  const context = { clock, limits: API_LIMITS, endOfTurn: { schedule() {} } };
  const sink = {
    send: (messages: unknown) => void frames.push(messages),
    bufferedBytes: () => bufferedBytes,
    close() {},
  };
  const owner = { account, hold() {}, caughtUp() {}, cut() {}, cannotEncode() {} };
  return { frames, account, out: new Outgoing(context as never, sink, owner) };
}

const message = (id: number) => ({ id, ok: {} }) as never;

test("small responses are sent together with the error", () => {
  const { frames, out } = outgoing(0);
  out.push(message(1), 100);
  out.sendLast(message(0));
  expect(frames).toEqual([[message(1), message(0)]]);
});

test("the large responses that an evicted connection has collected are not encoded", () => {
  const { frames, account, out } = outgoing(0);
  account.isEvicted = true;
  for (let id = 1; id <= 20; id++) out.push(message(id), MIB);
  out.sendLast(message(0));
  expect(frames).toEqual([[message(0)]]);
});

test("a message does not overtake the frames that wait for a slow client", () => {
  const { frames, out } = outgoing(2 * API_LIMITS.maxWatchBacklogBytes);
  out.push(message(1), 2 * MIB);
  out.push(message(2), 2 * MIB);
  out.push(message(3), 100);
  out.sendLast(message(0));
  expect(frames).toEqual([[message(1)], [message(0)]]);
});
