/** Describes a stalled deployment: who holds and who waits, and what each process has logged. */
import type { Node } from "../harness/cluster.js";
import { type Deployment, request } from "./deployment.js";

const LISTS = ["diagnosis", "lock", "lease", "queue", "job", "partition"];
const METRICS = /^holdfast_(is_leader|\w+_index|\w*queued\w*|\w*waits|proposals_pending)/;
const MAX_LINES = 60;
const MAX_COLUMNS = 700;
const LOG_LINES = 12;

export function section(title: string, lines: readonly string[]): string {
  const shown = lines.slice(0, MAX_LINES).map(line => line.slice(0, MAX_COLUMNS));
  if (lines.length > MAX_LINES) shown.push(`and ${lines.length - MAX_LINES} more`);
  return [`${title}:`, ...shown].join("\n  ");
}

/** Returns a line for each entry of a list, from the first node that responds. */
async function entriesOf(nodes: readonly Node[], list: string): Promise<string[]> {
  const ask = async (node: Node): Promise<string[]> => {
    const response = await request(node, `/v1/${list}/list`, {});
    if (!response.ok) throw new Error(await response.text());
    const entries = Object.values((await response.json()) as object).filter(Array.isArray);
    const withoutValues = (name: string, value: unknown) => (name === "value" ? undefined : value);
    return entries.flat().map(entry => JSON.stringify(entry, withoutValues));
  };
  return Promise.any(nodes.map(ask)).catch(({ errors }: AggregateError) => errors.map(String));
}

async function describeNode(node: Node): Promise<string> {
  const metrics = await request(node, "/metrics")
    .then(async response => (await response.text()).split("\n").filter(line => METRICS.test(line)))
    .catch(error => [`no metrics: ${error}`]);
  const log = node.log().trimEnd().split("\n").slice(-LOG_LINES);
  return section(`Node ${node.name}`, [...metrics, ...log]);
}

export async function describeDeployment({ cluster, workers }: Deployment): Promise<string> {
  const sections = await Promise.all([
    ...workers.map(one => section(`Worker ${one.owner} (${one.state})`, one.log.slice(-LOG_LINES))),
    ...LISTS.map(async list => section(`${list}.list`, await entriesOf(cluster.nodes, list))),
    ...cluster.nodes.map(describeNode),
  ]);
  return sections.join("\n");
}
