/**
 * Handlers copy parameters by hand, so the compiler does not notice a parameter that is dropped. A
 * parameter counts as used if the node reads it by name. Copying it with a spread is not enough,
 * because a command's encoding omits unknown fields. The parameter must then change the log or the
 * response.
 */
import { OPERATION_NAMES, type OperationName } from "holdfast-protocol";
import { OPERATIONS } from "holdfast-protocol/schemas";
import { expect, test, vi } from "vitest";
import type { ReplicaCore } from "../../../src/replica/kernel/core.js";
import { EXAMPLES, isPlain } from "../../api/operation-examples.js";
import { Cluster } from "../cluster.js";
import { changesOf, type Schema } from "./parameter-changes.js";

const AUDITED = "Only the audit log records it.";

/** The parameters that this test finds unused, each with the reason why that is correct. */
const EXCEPTIONS: { readonly [Name in OperationName]?: Readonly<Record<string, string>> } = {
  "queue.purge": { by: AUDITED, why: AUDITED },
  "queue.dropkeys": { by: AUDITED, why: AUDITED },
  "sequence.dropkeys": { by: AUDITED, why: AUDITED },
  "recovery.update": { by: AUDITED, why: AUDITED },
  "lock.wait": { minRemainingMs: "It is read at the grant, by the code of lock.acquire." },
  "cluster.update": { standby: "Validation requires `true` exactly if peerUrls is absent." },
  "namespace.clear": { force: "It is read only in a namespace." },
  "live.next": { "reads.params.*": "They are passed to operations that have their own test." },
};

/** Wraps `value`, and adds the path of every field that is read by name to `used`. */
function watched(value: unknown, used: Set<string>, prefix = ""): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(item => watched(item, used, prefix));
  // A spread asks for a field's descriptor immediately before it reads the field.
  let copied: string | symbol | null = null;
  return new Proxy(value, {
    getOwnPropertyDescriptor(target, name) {
      copied = name;
      return Reflect.getOwnPropertyDescriptor(target, name);
    },
    get(target, name) {
      const path = prefix + String(name);
      if (name !== copied) used.add(path);
      copied = null;
      return watched(Reflect.get(target, name), used, `${path}.`);
    },
  });
}

/** Sends one request to a new node, and returns everything that results from it as text. */
function effectsOf(name: OperationName, params: unknown): string {
  const cluster = new Cluster();
  // The audit log would count as a reader.
  const { audit } = cluster.replicas[0]!.internals as ReplicaCore;
  vi.spyOn(audit, "ended").mockImplementation(() => {});
  const client = cluster.client();
  // The examples name the lease `a`, and the request `a/6a1f`, which waits for the lock `a`.
  cluster.results<OperationName>(
    client.call("lease.grant", { lease: "a", ttlMs: 60_000 }),
    client.call("lease.grant", { lease: "6a1f", ttlMs: 60_000 }),
    client.call("lock.acquire", { name: "a", ttlMs: 60_000 }),
    client.call("kv.put", { key: "a/6a1f", value: "", lease: "6a1f" }),
  );
  const asked = client.call(name, params as never);
  cluster.loop.advance(100);
  const entries = cluster.logs.committed.map(({ payload }) => Buffer.from(payload).toString("hex"));
  return JSON.stringify([entries, asked.outcome, client.events]);
}

function unusedParameters(name: OperationName): string[] {
  const schema = OPERATIONS[name].params as Schema;
  const examples = EXAMPLES[name][0].filter(isPlain);
  const changes = examples.flatMap(example => [...changesOf(schema, example)]);
  const used = new Set<string>();
  for (const { path, before, after } of changes) {
    if (used.has(path)) continue;
    const effects = effectsOf(name, watched(after, used));
    if (!used.has(path) && effects !== effectsOf(name, before)) used.add(path);
  }
  return [...new Set(changes.map(({ path }) => path))].filter(path => !used.has(path));
}

const matches = (pattern: string, path: string): boolean =>
  pattern.endsWith("*") ? path.startsWith(pattern.slice(0, -1)) : path === pattern;

test.each(OPERATION_NAMES)("the handler of %s uses every declared parameter", name => {
  const unused = unusedParameters(name);
  const excepted = Object.keys(EXCEPTIONS[name] ?? {});
  const dropped = unused.filter(path => !excepted.some(pattern => matches(pattern, path)));
  expect(dropped, "parameters that the handler drops, or that no example reaches").toEqual([]);
  const needless = excepted.filter(pattern => !unused.some(path => matches(pattern, path)));
  expect(needless, "exceptions that are no longer needed").toEqual([]);
});
