/** What `holdfast status` says beside its table, and whom it shows a password. */
import { type Client, HoldfastError } from "holdfast-client";
import { expect, test, vi } from "vitest";
import { mayConnect, statusFrom } from "../../src/cli/cluster/member-status.js";
import { reserve } from "../../src/cli/cluster/status.js";
import { unusedEndpoint } from "../e2e/cli/unused-endpoint.js";

test("status says when no further voter may stop", () => {
  for (const [voters, serving] of [
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
  ] as const)
    expect(reserve(voters, serving)).toContain(`${serving} of ${voters}`);
  for (const [voters, serving] of [
    [1, 1],
    [3, 3],
    [3, 1],
    [5, 4],
  ] as const)
    expect(reserve(voters, serving)).toBe("");
});

test.each([
  ["http://127.0.0.1:2381", "https://127.0.0.1:2381", false],
  ["https://b:2379", "https://a:2379", false],
  ["http://b:2379", "a:2379, http://b:2379/", true],
  ["http://127.0.0.1:2379", "", true],
  ["", "http://a:2379", false],
])("a password for %s of a member is meant for it if %s was named: %s", (url, named, may) => {
  for (const secret of ["USER", "PASSWORD", "AUTH_TOKEN", "AUTH_TOKEN_FILE"])
    expect(mayConnect(url, named, { [`HOLDFAST_${secret}`]: "x" })).toBe(may);
  expect(mayConnect(url, named, { HOLDFAST_PASSWORD: "" })).toBe(true);
});

test("with a CA, an endpoint without a scheme does not stand for a member's http:// URL", () => {
  const variables = { HOLDFAST_AUTH_TOKEN: "x", HOLDFAST_CACERT: "ca.crt" };
  expect(mayConnect("http://a:2379", "a:2379", variables)).toBe(false);
  expect(mayConnect("https://a:2379", "a:2379", variables)).toBe(true);
});

test("a member whose advertised URL does not work here is asked through the node", async () => {
  const call = vi.fn().mockResolvedValue({ state: "ready" });
  const clientUrls = [await unusedEndpoint()];
  const member = { id: "b", name: "n2", role: "voter" as const, peerUrls: [], clientUrls };
  const asked = { endpoints: undefined, timeoutMs: 100, onUnreachableUrl: vi.fn() };
  const status = () => statusFrom({ call } as unknown as Client, member, asked);
  expect(await status()).toEqual({ state: "ready" });
  call.mockRejectedValue(new HoldfastError({ code: "UNAVAILABLE", message: "no connection" }));
  await expect(status()).rejects.toThrow(/127\.0\.0\.1/);
  expect(asked.onUnreachableUrl).toHaveBeenCalledOnce();
});
