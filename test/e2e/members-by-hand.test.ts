/**
 * Changing the members by hand: results, refusals and waits of the commands; and the commands of
 * docs/operating/members.md in their order. members.test.ts does the same under load.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { read } from "../tidy/repository.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { MuteNode } from "./cli/mute-node.js";
import type { Node } from "./harness/cluster.js";
import {
  type Added,
  endedAsRemoved,
  type Listed,
  Operator,
  type Place,
  places,
} from "./harness/members.js";
import { PATIENT } from "./harness/workers.js";

const LIMIT_MS = 180_000;

let operator: Operator;

afterEach(endAll);

/** For one test alone. */
async function ownCluster(size: number, further: readonly Place[]): Promise<void> {
  operator = await Operator.at(size, further);
  const { cluster } = operator;
  onTestFinished(() => cluster.close());
}

const named = (name: string): Node => {
  const node = operator.cluster.nodes.findLast(one => one.name === name);
  if (node === undefined) throw new Error(`there is no ${name}`);
  return node;
};

describe("three nodes", () => {
  let place: Place;
  beforeAll(async () => {
    [place] = (await places("n4")) as [Place];
    operator = await Operator.at(3, [place]);
  });
  afterAll(() => operator?.cluster.close());

  test("a node that was started to join logs what it waits for, and ends with 0 on SIGTERM", {
    timeout: LIMIT_MS,
  }, async () => {
    const [first] = (await operator.listed()) as [Listed];
    const node = operator.cluster.further("n4", place.url, [
      "--initial-cluster-state=existing",
      `--initial-cluster=${first.name}=${first.peerUrls[0]},n4=${place.peerUrl}`,
      `--listen-peer-urls=${place.peerUrl}`,
      `--listen-client-urls=${place.url}`,
    ]);
    node.start();
    await operator.cluster.until("n4 to say so", () =>
      /"msg":"cannot join the cluster yet: .*no member n4 at .* has been added/.test(node.log()),
    );
    const { waitingFor } = await node.status();
    expect(waitingFor).toMatch(
      /^a member that knows this node: .*no member n4 at .* has been added/,
    );
    const readiness = await fetch(`${place.url}/readyz`);
    expect(readiness.status).toBe(503);
    expect(await readiness.text()).toMatch(/no member n4 at .* has been added/);
    expect(await node.stop()).toBe(0);
    // Restarted and added meanwhile, it joins.
    node.start();
    await operator.done("member", "add", "n4", "--peer-urls", place.peerUrl);
    await operator.cluster.until("n4 to be ready", () => node.ready());
    const shown = (await operator.run("status")).out;
    expect(shown).toMatch(/^n4 +http:\S+ +learner /m);
    await operator.done("member", "remove", "n4");
    await endedAsRemoved(node);
  });

  test("an added node is refused a vote, a second member's place and the leadership, with a reason and a remedy", {
    timeout: LIMIT_MS,
  }, async () => {
    const [{ peerUrl }] = (await places("n5")) as [Place];
    const add = ["member", "add", "n5", "--peer-urls", peerUrl];
    await operator.done(...add);
    expect(await operator.run(...add)).toMatchObject({
      code: 4,
      err: expect.stringMatching(/MEMBER_EXISTS: n5 .*remove it first/),
    });
    expect(await operator.run("member", "promote", "n5")).toMatchObject({
      code: 4,
      err: expect.stringMatching(/LEARNER_BEHIND: n5 has not started yet; start it/),
    });
    expect(await operator.run("move-leader", "n5")).toMatchObject({
      code: 4,
      err: expect.stringMatching(/NOT_A_VOTER: n5/),
    });
    expect(await operator.run("member", "remove", "n9")).toMatchObject({
      code: 1,
      err: expect.stringMatching(/NO_SUCH_MEMBER/),
    });
    expect(await operator.run("member", "add", "n6")).toMatchObject({
      code: 2,
      err: expect.stringMatching(/--peer-urls/),
    });
    const leader = await operator.cluster.leader();
    const [down, up] = operator.cluster.others(leader).filter(({ running }) => running) as [
      Node,
      Node,
    ];
    await down.kill();
    await operator.cluster.until("the leader to see that it is gone", async () => {
      const { code, err } = await operator.run("member", "remove", up.name);
      return code === 4 && err.includes(`WOULD_LOSE_QUORUM`) && err.includes(down.name);
    });
    expect(await operator.members()).toBe("n1 voter, n2 voter, n3 voter, n5 learner");
    down.start();
    await operator.cluster.ready();
    await operator.done("member", "remove", "n5");
  });

  test("a change without a response is 5, without a quorum it is 3; the members show its outcome", {
    timeout: LIMIT_MS,
  }, async () => {
    const [{ peerUrl }] = (await places("n6")) as [Place];
    const leader = await operator.cluster.leader();
    const add = ["member", "add", "n6", "--peer-urls", peerUrl];
    const mute = await MuteNode.before(leader.url);
    try {
      const lost = await holdfast([...add, "--timeout", "4s", "--json"], {
        endpoints: mute.endpoint,
      });
      expect(lost.code).toBe(5);
      expect(JSON.parse(lost.out)).toMatchObject({ error: { code: "OUTCOME_UNKNOWN" } });
    } finally {
      mute.close();
    }
    expect(await operator.members()).toBe("n1 voter, n2 voter, n3 voter, n6 learner");
    const { code, out } = await operator.run(...add, "--json");
    const { error } = JSON.parse(out) as { error: { code: string; details: object } };
    const id = (await operator.listed()).find(({ name }) => name === "n6")?.id;
    expect({ code, error }).toMatchObject({
      code: 4,
      error: { code: "MEMBER_EXISTS", details: { member: id, name: "n6" } },
    });
    for (const node of operator.cluster.others(leader)) await node.kill();
    const args = ["member", "remove", "n6", "--timeout", "1s", "--json"];
    const alone = await holdfast(args, { endpoints: leader.url });
    expect(alone.code).toBe(3);
    expect(JSON.parse(alone.out)).toMatchObject({ error: { outcome: "not-applied" } });
  });
});

test("a single node grows to three, and may then be removed itself", {
  timeout: LIMIT_MS,
}, async () => {
  const [n2, n3] = (await places("n2", "n3")) as [Place, Place];
  await ownCluster(1, [n2, n3]);
  const [n1] = operator.cluster.nodes as [Node];
  await n1.post("/v1/kv/put", { key: "before", value: "1" });
  expect(await operator.run("member", "remove", "n1")).toMatchObject({
    code: 4,
    err: expect.stringMatching(/LAST_VOTER: n1 is the last voter; add and promote/),
  });
  for (const place of [n2, n3]) {
    await operator.joins(place);
    await operator.done("member", "promote", place.name, "--wait", "60s");
  }
  const [follower] = operator.cluster.others(await operator.cluster.leader()) as [Node];
  // Any node accepts it, also over HTTP, and forwards it to the leader.
  const { status, body } = await follower.post("/v1/cluster/remove", { member: "n1" });
  expect({ status, body }).toMatchObject({ status: 200, body: { members: [{}, {}] } });
  await endedAsRemoved(n1);
  const client = connect([n2.url, n3.url], PATIENT);
  expect(await client.kv.get("before")).toMatchObject({ value: "1" });
  await client.close();
});

test("dev continues with two nodes after the third was removed, and restarts like that", {
  timeout: LIMIT_MS,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-members-"));
  const args = ["dev", "--json", "--port", "0", "--data-dir", directory];
  try {
    for (const round of ["first", "second"]) {
      const dev = new Holdfast(args);
      const line = await dev.printed(/^(\{.*\})\n/);
      const { endpoints } = JSON.parse(line) as { endpoints: string[] };
      const run = (...words: string[]) => holdfast(words, { endpoints: endpoints.join(",") });
      if (round === "first") {
        expect(endpoints).toHaveLength(3);
        expect(await run("member", "remove", "n2")).toMatchObject({ code: 0 });
      }
      await dev.said(/^n2 was removed from the cluster and will not be restarted$/m);
      expect(await run("put", round, "1")).toMatchObject({ code: 0 });
      expect((await run("member", "list")).out).toMatch(
        /^NAME .*\nn1 .* voter .*\nn3 .* voter .*\n$/,
      );
      dev.signal("SIGINT");
      expect((await dev.ended).code).toBe(0);
    }
  } finally {
    endAll();
    rmSync(directory, { recursive: true, force: true });
  }
});

describe("the operator's page", () => {
  const commands = [...read("docs/operating/members.md").matchAll(/^```sh\n(.*?)^```/gms)]
    .flatMap(([, block = ""]) =>
      block
        .replace(/\\\n\s*/g, "")
        .trimEnd()
        .split("\n"),
    )
    .filter(command => command.startsWith("holdfast "))
    .map(command => command.split(" ").slice(1));

  test("has commands with the described effects, in their order", {
    timeout: LIMIT_MS,
  }, async () => {
    expect(commands).toHaveLength(10);
    const [n4, n5] = (await places("n4", "n5")) as [Place, Place];
    await ownCluster(3, [n4, n5]);
    const client = connect(operator.endpoints, PATIENT);
    await client.kv.put("before", "1");
    const first = await operator.listed();
    const here = new Map<string, string>();
    for (const [at, node] of operator.cluster.nodes.entries()) {
      here.set(`10.0.0.${at + 1}:2380`, first[at]?.peerUrls[0]?.slice(7) ?? "");
      here.set(`10.0.0.${at + 1}:2379`, node.url.slice(7));
    }
    for (const [at, { url, peerUrl }] of [n4, n5].entries()) {
      here.set(`10.0.0.${at + 4}:2380`, peerUrl.slice(7));
      here.set(`10.0.0.${at + 4}:2379`, url.slice(7));
    }
    let start: readonly string[] = [];
    for (const words of commands) {
      const typed = words.map(word => word.replace(/10\.0\.0\.\d:\d+/g, at => here.get(at) ?? at));
      const [verb, what, name = ""] = typed;
      if (verb === "serve") {
        // The page has the same command as the program's output, except for flags needed on
        // loopback.
        expect(["holdfast", ...typed].filter(word => word !== "--insecure")).toEqual(start);
        named(name).start();
      } else if (what === "add") {
        ({ start } = JSON.parse(await operator.done(...typed, "--json")) as Added);
        const url = `http://${here.get(`10.0.0.${name.slice(1)}:2379`)}`;
        operator.cluster.further(name, url, start.slice(4));
      } else {
        // The page has the whole command once, and then says to start the node as printed.
        if (what === "promote" && !named(name).running) named(name).start();
        // The page removes this member because its disk is lost.
        if (what === "remove" && name === "n3") {
          await named("n3").kill();
          named("n3").empty();
        }
        await operator.done(...typed);
      }
    }
    expect(await operator.members()).toBe("n1 voter, n3 voter, n5 voter");
    expect(await client.kv.get("before")).toMatchObject({ value: "1" });
    await client.close();
    const removed = operator.cluster.nodes.filter(({ name }) => name === "n2" || name === "n4");
    for (const node of removed) await endedAsRemoved(node);
  });
});
