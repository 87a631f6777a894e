/** The alerts, the dashboard and the reference name metrics that a node really has. */

import { join } from "node:path";
import { connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { pathOf } from "../../scripts/test/programs.js";
import { output } from "../etcd/programs.js";
import { ROOT, read } from "../tidy/repository.js";
import { Cluster } from "./harness/cluster.js";
import { PATIENT } from "./harness/workers.js";

let cluster: Cluster;
let metrics: ReadonlySet<string>;
let text: string;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  const [node] = cluster.nodes;
  const client = connect(node?.url, PATIENT);
  // Those of operations, locks, work queues and jobs come with the first.
  await (await client.lock("a").acquire()).release();
  await client.queue("a").configure({ priorityLabel: "level", keepDeadMs: 600_000 });
  await client.queue("a").push(1);
  await client.call("job.define", { job: "a", cron: "@yearly" });
  await client.call("job.run", { job: "a" });
  const { key } = await client.call("job.claim", { job: "a", ttlMs: 60_000, waitMs: -1 });
  await client.call("slot.finish", { key, outcome: "done" });
  await client.close();
  text = await (await fetch(`${node?.url}/metrics`)).text();
  metrics = new Set([...text.matchAll(/^([a-z_0-9]+)(?=[{ ])/gim)].map(([, name = ""]) => name));
});
afterAll(() => cluster.close());

const METRIC = /\b(?:holdfast|nodejs|process)_[a-z0-9_]+/g;

/** The first two metrics need TLS, and the others appear with the first finding, set or standby. */
const ABSENT = [
  "holdfast_certificate_expiry_timestamp_seconds",
  "holdfast_certificate_lifetime_seconds",
  "holdfast_findings",
  "holdfast_job_finding",
  "holdfast_partitions_unowned",
  "holdfast_standby_connected",
  "holdfast_standby_lag_seconds",
];

const missing = (expressions: readonly string[]): string[] => {
  const named = expressions.flatMap(expression => expression.match(METRIC) ?? []);
  expect(named.length).toBeGreaterThan(10);
  return named.filter(name => !metrics.has(name) && !ABSENT.includes(name));
};

test("the alerts", () => {
  const { groups } = parse(read("deploy/prometheus/alerts.yaml")) as {
    groups: { rules: { alert: string; expr: string }[] }[];
  };
  expect(missing(groups.flatMap(({ rules }) => rules.map(({ expr }) => expr)))).toEqual([]);
});

test("each alert is raised in Prometheus, and none without cause", async () => {
  const rules = join(ROOT, "deploy/prometheus/alerts.test.yaml");
  expect(await output(pathOf("promtool"), ["test", "rules", rules])).toContain("SUCCESS");
});

test("the dashboard", () => {
  const { panels } = JSON.parse(read("deploy/grafana/holdfast.json")) as {
    panels: { targets?: { expr: string }[] }[];
  };
  const targets = panels.flatMap(panel => panel.targets ?? []);
  expect(missing(targets.map(({ expr }) => expr))).toEqual([]);
});

test("the reference, which has all of the node's own", () => {
  const rows = read("docs/reference/metrics.md")
    .split("\n")
    .filter(line => line.startsWith("| `"));
  const told = rows.flatMap(row => row.split(" | ")[0]?.match(METRIC) ?? []);
  const ofHistograms = new Set([...metrics].map(name => name.replace(/_(bucket|sum|count)$/, "")));
  expect(told.filter(name => !ofHistograms.has(name) && !ABSENT.includes(name))).toEqual([]);
  const own = [...ofHistograms].filter(name => name.startsWith("holdfast_"));
  expect(own.filter(name => !told.includes(name))).toEqual([]);
});

test("the node's own metrics have help texts", () => {
  const described = new Set([...text.matchAll(/^# HELP (\S+) \S/gm)].map(([, name]) => name));
  const typed = [...text.matchAll(/^# TYPE (holdfast_\S+)/gm)].map(([, name]) => name);
  expect(typed.length).toBeGreaterThan(50);
  expect(typed.filter(name => !described.has(name))).toEqual([]);
});
