/** The links to the manual that `holdfast why` prints. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Holdfast } from "./cli/holdfast.js";
import { Terminal, typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";
import { freePorts } from "./harness/ports.js";

let cluster: Cluster;
let url: string;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  const node = await cluster.leader();
  url = node.url;
  await node.post("/v1/queue/configure", { name: "mail", paused: true });
});
afterAll(() => cluster.close());

async function inTerminal(endpoints: string, ...args: string[]): Promise<string> {
  const terminal = new Terminal(typed("why", ...args), endpoints);
  await terminal.ended();
  return terminal.shown;
}

test("a terminal shows the explanation's address on the node that answered", async () => {
  const [closed] = await freePorts(1);
  const link = `${url}/docs/reference/findings.html#queue-paused`;
  expect(await inTerminal(`127.0.0.1:${closed},${url}`)).toContain(link);
  expect(await inTerminal(url, "mail")).toContain(link);
});

test("JSON and piped output contain no links", async () => {
  const piped = await new Holdfast(["why"], { endpoints: url }).ended;
  for (const output of [piped.out, await inTerminal(url, "--json")]) {
    expect(output).toContain("paused");
    expect(output).not.toContain("/docs/");
  }
});
