/** `line` and `line/` are one line of sequenced keys. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { SINCE } from "../../../../src/state/index.js";
import { MixedCluster } from "../../mixed-cluster.js";

function start() {
  const s = MixedCluster.upgraded(3, SINCE.appendIgnoresSlash - 1);
  const client = s.client(2);
  const finalize = () => s.result(client.call("cluster.finalize", {}));
  const append = (prefix: string, more: Partial<ParamsOf<"kv.append">> = {}, by = client) =>
    by.call("kv.append", { prefix, value: "", ...more });
  return { s, client, finalize, append };
}

test("every kind of append ignores trailing slashes", () => {
  const { s, client, finalize, append } = start();
  finalize();
  for (const prefix of ["line", "line/", "line//"]) {
    expect(s.result(append(prefix)).key).toMatch(/^line\/\d{20}$/);
    expect(s.result(append(prefix, { ttlMs: 60_000 })).key).toMatch(/^line\/\d{20}$/);
    const success = [{ append: { prefix, value: "", sequence: "s" } }];
    expect(s.result(client.call("kv.txn", { success })).results).toMatchObject([
      { append: { key: expect.stringMatching(/^line\/\d{16}$/) } },
    ]);
  }
  expect(s.result(append("/")).key).toMatch(/^\/\/\d{20}$/);
});

test("a key from before finalizing stays ahead in listings and inspections", () => {
  const { s, client, finalize, append } = start();
  const first = s.result(append("line/")).key;
  expect(first).toMatch(/^line\/\/\d{20}$/);
  finalize();
  const line = [{ key: first }, { key: s.result(append("line/")).key }];
  expect(s.result(client.call("kv.range", { prefix: "line/" })).records).toMatchObject(line);
  for (const name of ["line", "line/"]) {
    const { relatedKeys } = s.result(client.call("lock.inspect", { name }));
    expect(relatedKeys?.sequenced).toMatchObject({ name: "line", first: line });
  }
});

test("on an existing lease, the slash is rejected with the right spelling", () => {
  const { s, client, finalize, append } = start();
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
  expect(s.code(append("line/", { lease }))).toBe("ok");
  finalize();
  const success = [{ append: { prefix: "line/", value: "", lease } }];
  for (const asked of [append("line/", { lease }), client.call("kv.txn", { success })]) {
    expect(s.code(asked)).toBe("INVALID_PARAMETER");
    expect(asked.outcome).toMatchObject({
      failure: { message: expect.stringContaining('must not end in a slash; use "line"') },
    });
  }
  expect(s.code(append("line", { lease }))).toBe("ok");
});

test("an append needs the permission for the range in which its key is created", () => {
  const { s, client, finalize, append } = start();
  for (const user of ["root", "ana"]) s.result(client.call("user.add", { user, password: user }));
  s.result(client.call("user.grant", { user: "root", role: "root" }));
  s.result(client.call("role.add", { role: "r" }));
  for (const prefix of ["wide/", "narrow//"])
    s.result(client.call("role.grant", { role: "r", verbs: ["append"], prefix }));
  s.result(client.call("user.grant", { user: "ana", role: "r" }));
  finalize();
  s.result(client.call("auth.configure", { mode: "on" }));
  const ana = s.known({ user: "ana", password: "ana" });
  for (const more of [{}, { ttlMs: 60_000 }]) {
    expect(s.code(append("wide/", more, ana))).toBe("ok");
    expect(s.code(append("narrow/", more, ana))).toBe("PERMISSION_DENIED");
  }
});
