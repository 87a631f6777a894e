/** How long a connection waits for a client that is slow to begin, or to read its last frames. */
import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import type { Carrier } from "../../src/transport/http2/sender.js";
import { Echo } from "./echo.js";
import { NO_SETTINGS, PREFACE, request } from "./frames.js";

function opened(received: Buffer) {
  const loop = new VirtualEventLoop();
  const state = { isDestroyed: false, whenRead: (): void => {} };
  const socket = Object.assign(new EventEmitter(), {
    write: () => true,
    cork() {},
    uncork() {},
    end(whenRead: () => void) {
      state.whenRead = whenRead;
    },
    destroy() {
      state.isDestroyed = true;
    },
  });
  const connection = new Echo(loop, loop).accept(socket as unknown as Carrier);
  socket.emit("data", received);
  return { loop, state, connection };
}

/** Its client has a response in the socket, and has not read it yet. */
function closing() {
  const { loop, state, connection } = opened(
    Buffer.concat([PREFACE, NO_SETTINGS, request(1, "/a")]),
  );
  loop.advance(1);
  connection.close();
  loop.advance(1);
  return { loop, state };
}

test.each([
  ["three bytes", PREFACE.subarray(0, 3), true],
  ["the preface", PREFACE, true],
  ["the preface and its settings", Buffer.concat([PREFACE, NO_SETTINGS]), false],
])("whether a client that sends only %s is disconnected after 10 s", (_, bytes, isDestroyed) => {
  const { loop, state } = opened(bytes);
  loop.advance(9_900);
  expect(state.isDestroyed).toBe(false);
  loop.advance(200);
  expect(state.isDestroyed).toBe(isDestroyed);
});

test("the last response is not cut off while its client reads it", () => {
  const { loop, state } = closing();
  loop.advance(3_000);
  expect(state.isDestroyed).toBe(false);
  state.whenRead();
  loop.advance(400);
  expect(state.isDestroyed).toBe(false);
  loop.advance(200);
  expect(state.isDestroyed).toBe(true);
});

test("a client that does not read it keeps the connection for seconds, not for ever", () => {
  const { loop, state } = closing();
  loop.advance(6_000);
  expect(state.isDestroyed).toBe(true);
});
