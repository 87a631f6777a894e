/** A session without a socket, with a fake coordinator: frames are passed in and read from it. */
import type { ServerMessage } from "holdfast-protocol";
import { FieldCodec } from "../../src/api/calls/byte-strings.js";
import { checkedOperations } from "../../src/api/calls/validation.js";
import { API_LIMITS, type ApiLimits } from "../../src/api/limits.js";
import { FairCalls } from "../../src/api/overload/calls.js";
import { FrameSession } from "../../src/api/websocket/session.js";
import type { Clock } from "../../src/base/ports.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { type FakeConnection, FakeCoordinator } from "./fake-coordinator.js";

export const operations = checkedOperations();
export const CLIENT = "00112233445566aa";
export const HELLO = { hello: { v: 1, client: CLIENT } };

/** A session without a socket: the frames that it sends are recorded. */
export function makeSession(limits: Partial<ApiLimits> = {}) {
  const coordinator = new FakeCoordinator();
  coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value: "b" });
  const frames: (readonly ServerMessage[])[] = [];
  const turns: (() => void)[] = [];
  const timers: (() => void)[] = [];
  const state = {
    nowMs: 0,
    breaks: false,
    paused: false,
    buffered: 0,
    closed: null as [number, string] | null,
  };
  const pausing = (paused: boolean) => () => {
    state.paused = paused;
  };
  const clock: Clock = {
    monotonicMs: () => state.nowMs,
    wallMs: () => 0,
    after: (_delayMs, callback) => {
      timers.push(callback);
      return () => {
        if (timers.includes(callback)) timers.splice(timers.indexOf(callback), 1);
      };
    },
  };
  let requests = 0;
  const session = new FrameSession(
    {
      coordinator,
      operations,
      codec: new FieldCodec(nodeBytes, "msgpack"),
      clock,
      calls: new FairCalls({ clock }),
      endOfTurn: { schedule: callback => void turns.push(callback) },
      limits: { ...API_LIMITS, ...limits },
      observe: () => {},
      nextRequestId: () => {
        requests += 1;
        return `r-${requests}`;
      },
    },
    {
      send: messages => {
        if (state.breaks) throw new RangeError("Invalid string length");
        frames.push(messages);
      },
      bufferedBytes: () => state.buffered,
      source: new ClientSource({
        address: "",
        connection: {},
        readable: { pause: pausing(true), resume: pausing(false) },
      }),
      close: (code, reason) => {
        state.closed = [code, reason];
      },
    },
  );
  const endTurn = (): void => {
    for (const callback of turns.splice(0)) callback();
  };
  /**
   * Lets the coordinator answer, ends the event-loop iteration, and returns what was sent since the
   * last call.
   */
  const settle = async (): Promise<readonly ServerMessage[]> => {
    await new Promise(resolve => setImmediate(resolve));
    endTurn();
    return frames.splice(0).flat();
  };
  const connection = coordinator.connections[0] as FakeConnection;
  return { session, coordinator, connection, frames, timers, state, endTurn, settle };
}

/** Like {@link makeSession}, after the hello. */
export async function greeted(limits: Partial<ApiLimits> = {}) {
  const made = makeSession(limits);
  made.session.receive([HELLO]);
  await made.settle();
  return made;
}
