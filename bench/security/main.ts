/**
 * `npm run bench -- security`: what TLS and the check of rights cost. Three clusters run at the
 * same time and are measured in turn: a plain one, one whose clients and members use TLS, and one
 * that enforces rights.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { connect } from "holdfast-client";
import { planHoldfast, startHoldfast } from "../load/cluster.js";
import { measureOnce } from "../load/drive.js";
import { median, type Report } from "../load/report.js";
import { writePerformancePage } from "../performance-page.js";
import { stopProcess, until } from "../processes.js";
import { measured, writeResult } from "../result-file.js";
import { SECURITY, type Security } from "./figures.js";

const { values: flags } = parseArgs({
  options: {
    rounds: { type: "string", default: "7" },
    "measure-ms": { type: "string", default: "3000" },
    /** In place of the file that docs/PERFORMANCE.md is made of. */
    output: { type: "string" },
  },
});
const SHAPES = [
  { workload: "lock-cycle", connections: 8 },
  { workload: "put", connections: 8 },
  { workload: "put", connections: 256 },
  { workload: "get", connections: 256 },
] as const;

interface Measured {
  readonly name: string;
  readonly endpoints: readonly string[];
  /** What a client needs: a CA, or a token. */
  readonly environment: Readonly<Record<string, string>>;
  stop(): Promise<void>;
}

async function plain(directory: string): Promise<Measured> {
  return { name: "plain", environment: {}, ...(await startHoldfast(directory)) };
}

/** Each node makes its own CA. */
async function withTls(directory: string): Promise<Measured> {
  const planned = await planHoldfast(directory, "https", ["--auto-tls", "--peer-auto-tls"]);
  const running = planned.map(node => node.start());
  const files = planned.map(({ name }) => join(directory, name, "tls/ca.crt"));
  await until("the certificates", () => Promise.resolve(files.every(file => existsSync(file))));
  const caFile = join(directory, "ca.crt");
  writeFileSync(caFile, files.map(file => readFileSync(file, "utf8")).join(""));
  const endpoints = planned.map(({ url }) => url);
  const hf = connect(endpoints, { tls: { caFile }, timeoutMs: 30_000 });
  await hf.kv.put("ready", "");
  await hf.close();
  return {
    name: "tls",
    endpoints,
    environment: { HOLDFAST_CACERT: caFile },
    stop: async () => void (await Promise.all(running.map(stopProcess))),
  };
}

async function withRights(directory: string): Promise<Measured> {
  const { endpoints, stop } = await startHoldfast(directory);
  const ask = async (operation: string, params: object): Promise<Record<string, unknown>> => {
    const response = await fetch(`${endpoints[0]}/v1/${operation}`, {
      method: "POST",
      body: JSON.stringify(params),
    });
    const result = (await response.json()) as Record<string, unknown>;
    if (!response.ok) throw new Error(`${operation}: ${JSON.stringify(result)}`);
    return result;
  };
  await ask("user/add", { user: "root", password: "for this bench" });
  await ask("user/grant", { user: "root", role: "root" });
  await ask("role/add", { role: "bench" });
  await ask("role/grant", { role: "bench", verbs: ["read", "write"], prefix: "bench/" });
  await ask("user/add", { user: "bench" });
  await ask("user/grant", { user: "bench", role: "bench" });
  const { token } = await ask("token/create", { user: "bench" });
  await ask("auth/configure", { mode: "on" });
  return { name: "rights", endpoints, environment: { HOLDFAST_AUTH_TOKEN: String(token) }, stop };
}

const measure = (cluster: Measured, shape: (typeof SHAPES)[number]): Promise<Report> =>
  measureOnce(
    { endpoints: cluster.endpoints, workers: 256, ...shape },
    Number(flags["measure-ms"]),
    cluster.environment,
  );

async function main(): Promise<void> {
  const rounds = Number(flags.rounds);
  const about = measured("npm run bench -- security", rounds);
  const directory = mkdtempSync(join(tmpdir(), "holdfast-bench-"));
  const clusters: Measured[] = [];
  try {
    clusters.push(await plain(join(directory, "plain")));
    clusters.push(await withTls(join(directory, "tls")));
    clusters.push(await withRights(join(directory, "rights")));
    const lines: Security["lines"][number][] = [];
    for (const shape of SHAPES) {
      const rates = clusters.map((): number[] => []);
      for (let round = 0; round < rounds; round++)
        for (const [at, cluster] of clusters.entries())
          rates[at]?.push((await measure(cluster, shape)).perSecond);
      const [base = [], ...others] = rates;
      const ratios = others.map(list => median(list.map((rate, at) => rate / (base[at] ?? 0))));
      const [tls = 0, rights = 0] = ratios.map(ratio => Math.round(ratio * 100) / 100);
      lines.push({ ...shape, perSecond: Math.round(median(base)), tls, rights });
      console.log(
        `${shape.workload}, ${shape.connections} connections: TLS ${tls}, rights ${rights}`,
      );
    }
    console.log(`written to ${writeResult(SECURITY, { ...about, lines }, flags.output)}`);
    if (flags.output === undefined)
      writePerformancePage(fileURLToPath(new URL("../../..", import.meta.url)));
  } finally {
    await Promise.all(clusters.map(cluster => cluster.stop()));
    rmSync(directory, { recursive: true, force: true });
  }
}

await main();
