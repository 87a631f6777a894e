/** A call of etcd's gateway whose connection has been evicted, but has not closed yet. */
import { expect, test, vi } from "vitest";
import { JsonCall } from "../../src/etcd/gateway/http-call.js";

test("a call on an evicted connection encodes no further response", () => {
  const toJson = vi.fn(() => ({}));
  const reply = { request: { headers: {}, raw: { socket: {} } }, raw: {} };
  const call = new JsonCall(reply as never, { toJson } as never, { whenOver() {} } as never);
  call.source.account.isEvicted = true;
  call.send({});
  call.answer({});
  expect(toJson).not.toHaveBeenCalled();
});
