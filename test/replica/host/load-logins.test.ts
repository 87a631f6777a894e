/** A login gives up during a long load. Writes behind it then fail, and reads use its late result. */
import { expect, test, vi } from "vitest";
import { FieldCodec } from "../../../src/api/calls/byte-strings.js";
import { checkedOperations } from "../../../src/api/calls/validation.js";
import { API_LIMITS } from "../../../src/api/limits.js";
import { FairCalls } from "../../../src/api/overload/calls.js";
import { FrameSession } from "../../../src/api/websocket/session.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { ADMIN_TOKEN } from "../cluster.js";
import { CountedMemory } from "../counted-memory.js";
import { LIMIT_MS, LONG_LOAD_MS, lagging, type World } from "./lagging-node.js";

const PASSWORD = "a long password";
const basic = (password: string): string => `Basic ${btoa(`root:${password}`)}`;
const put = (id: number) => ({ id, op: "kv.put", params: { key: "k", value: "old" } });
const get = (id: number) => ({ id, op: "kv.get", params: { key: "missed" } });

/** The lagging node has access control, and has not checked the password of `root` yet. */
const secured = (): World =>
  lagging({}, s => {
    const client = s.client(1);
    s.result(client.call("user.add", { user: "root", password: PASSWORD }));
    s.result(client.call("user.grant", { user: "root", role: "root" }));
    s.result(client.call("auth.configure", { mode: "on" }));
  });

interface Received {
  readonly id?: number;
  readonly error?: { readonly code: string };
}

function connect({ s, coordinator }: World, token: string) {
  const received: Received[] = [];
  const session = new FrameSession(
    {
      coordinator,
      operations: checkedOperations(),
      codec: new FieldCodec(nodeBytes, "json"),
      clock: s.loop,
      calls: new FairCalls({ clock: s.loop, coordinator }),
      endOfTurn: s.loop,
      limits: API_LIMITS,
      observe: () => {},
      nextRequestId: () => "r",
    },
    {
      send: sent => void received.push(...(sent as readonly Received[])),
      bufferedBytes: () => 0,
      close: () => {},
    },
  );
  session.receive([{ hello: { v: 1, token } }]);
  return {
    send: (...messages: object[]): void => session.receive(messages),
    /** Returns each request's error code, "ok", or null if the request has no response yet. */
    codes: (...ids: number[]) =>
      ids
        .map(wanted => received.find(({ id }) => id === wanted))
        .map(response => (response === undefined ? null : (response.error?.code ?? "ok"))),
  };
}

test.each([
  ["a password", basic(PASSWORD)],
  ["an unknown token", "unknown"],
])("writes behind a login with %s wait for that login only", (_name, token) => {
  const world = secured();
  world.begin();
  const { send, codes } = connect(world, token);
  send(put(1));
  world.pass(LIMIT_MS + 200);
  // The socket is paused during a login, so this frame may be as old as the first frame.
  send(put(2));
  world.pass(LIMIT_MS + 200);
  expect(codes(1, 2)).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
  world.end();
  expect(world.executed()).toEqual([]);
});

test.each([
  ["the right", PASSWORD, "ok"],
  ["a wrong", "a wrong password", "NOT_AUTHENTICATED"],
])("a read with %s password gets its usual response after a long load", (_name, password, code) => {
  const world = secured();
  world.begin();
  const { send, codes } = connect(world, basic(password));
  send(get(1));
  world.pass(LONG_LOAD_MS);
  expect(codes(1)).toEqual([null]);
  world.end();
  world.pass(1_000);
  expect(codes(1)).toEqual([code]);
});

test("a write does not use a late login, and the connection logs in again after the load", () => {
  const world = secured();
  world.begin();
  const { send, codes } = connect(world, basic(PASSWORD));
  send(put(1));
  world.pass(LIMIT_MS + 200);
  world.end();
  world.pass(1_000);
  send(put(2));
  world.pass(1_000);
  expect(codes(1, 2)).toEqual(["UNAVAILABLE", "ok"]);
});

test("a late login grants nothing if its password was changed during the load", () => {
  const world = secured();
  world.begin();
  const { send, codes } = connect(world, basic(PASSWORD));
  send(get(1));
  world.pass(LONG_LOAD_MS);
  const admin = world.s.known({ token: ADMIN_TOKEN });
  world.s.result(admin.call("user.password", { user: "root", password: "another password" }));
  world.end();
  world.pass(1_000);
  expect(codes(1)).toEqual(["NOT_AUTHENTICATED"]);
});

test("reads that wait for a late login can be cancelled or abandoned", () => {
  const world = secured();
  const { s, core, coordinator } = world;
  const { checkPassword } = core.secrets;
  const check = vi.spyOn(core.secrets, "checkPassword").mockImplementation(() => {});
  const [waiting, leaving, memory] = [s.client(2), s.client(2), new CountedMemory()];
  coordinator.identify({ user: "root", password: PASSWORD }, "a", caller => {
    for (const { connection } of [waiting, leaving]) connection.caller = caller;
  });
  world.begin();
  world.pass(LONG_LOAD_MS);
  const [kept, cancelled] = [waiting, waiting, leaving].map(client =>
    client.call("kv.get", { key: "missed" }, { memory }),
  );
  world.end();
  cancelled!.call.cancel();
  leaving.connection.close(false);
  expect(s.code(cancelled!)).toBe("CANCELLED");
  const read = vi.spyOn(core.reads, "read");
  checkPassword(...check.mock.calls[0]!);
  expect([s.code(kept!), read.mock.calls.length, memory.kept]).toEqual(["ok", 1, 0]);
});
