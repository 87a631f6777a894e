/** Endpoints with a namespace. The conformance scenarios test the connections. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { whyRefused } from "../../clients/typescript/browser/refusal.js";
import { connectOver } from "../../clients/typescript/core/client.js";
import { judgeAddress } from "../../clients/typescript/core/connection/address-rules.js";
import {
  preferredAmong,
  webSocketUrls,
} from "../../clients/typescript/core/connection/connect-arguments.js";
import { unsupportedNamespace } from "../../clients/typescript/core/connection/endpoint-failures.js";
import { Cluster } from "./cluster.js";

const connect = (endpoints: string) => connectOver(new Cluster().platform, endpoints);

test.each([
  ["a,b:1/", ""],
  ["a/ns/Staging/Billing, https://b:1/ns/Staging/Billing", "Staging/Billing"],
  ["[::1]:2/ns/ns/V1/ws", "ns/V1/ws"],
])("the endpoints %s select the namespace '%s'", (endpoints, namespace) => {
  expect(connect(endpoints).namespace).toBe(namespace);
});

test.each([
  ["a/ns/x,b", '"a/ns/x" and "b" have different paths'],
  ["a,b,c/ns/x", '"a" and "c/ns/x" have different paths'],
  ["a/ns/x,b/ns/X", "different paths"],
  ["a/staging", "a path must select a namespace"],
  ["a/ns/x/", "must not be empty"],
  ["a/ns/x//y", "must not be empty"],
  ["a/ns/x/v1/ws", 'must not be "v1"'],
])("the endpoints %s are rejected", (endpoints, cause) => {
  expect(() => connect(endpoints)).toThrow(cause);
});

test("a preferred endpoint may omit the path, but must not have another path", () => {
  const urls = webSocketUrls("a/ns/X,b/ns/X");
  expect(preferredAmong(urls, "B,A/ns/X")).toEqual([1, 0]);
  expect(() => preferredAmong(urls, "b/ns/x")).toThrow("among the endpoints");
  expect(() => preferredAmong(webSocketUrls("a,b"), "b/ns/X")).toThrow("among the endpoints");
});

test.each([
  ["a/ns/X", "HTTP://B:1/", "ws://b:1/ns/X/v1/ws"],
  ["a/ns/X", "http://b:1/ns/X", "ws://b:1/ns/X/v1/ws"],
  ["127.1/ns/X", "http://b:1", "ws://b:1/ns/X/v1/ws"],
  ["a/ns/X", "http://b:1/ns/x", undefined],
  ["a", "http://b:1/ns/X", undefined],
])("with the endpoint %s, a member at %s is dialled at %s", (endpoint, advertised, url) => {
  const configured = webSocketUrls(endpoint);
  const tls = { hasCertificate: false, identifiesCluster: false };
  const rules = { configured, patterns: [], hasSecret: false, tls };
  const verdict = judgeAddress(advertised, configured[0] ?? "", rules);
  expect(typeof verdict === "string" ? undefined : verdict.url).toBe(url);
});

describe("a node that predates namespaces", () => {
  afterEach(() => vi.unstubAllGlobals());

  test("is explained in a browser, which sees only the response to a plain request", async () => {
    const error = { code: "NOT_FOUND", message: "unknown path" };
    vi.stubGlobal("fetch", async () => Response.json({ error }, { status: 404 }));
    expect(await whyRefused("ws://a:1/ns/X/v1/ws")).toMatch(/namespace X needs Holdfast 0.13/);
    expect(await whyRefused("ws://a:1/v1/ws")).toBe("NOT_FOUND: unknown path");
  });

  test("is recognised with an operator's query, and not confused with a faulty proxy", () => {
    const reasonFor = (message: string) =>
      unsupportedNamespace("ws://a:1/ns/X/v1/ws?standby", "INVALID_REQUEST", message);
    expect(reasonFor("this path does not accept WebSockets")).toMatch(/namespace X needs/);
    expect(reasonFor("missing header `Upgrade: websocket`")).toBeNull();
  });
});
