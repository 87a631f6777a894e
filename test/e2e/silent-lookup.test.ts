/** A node whose lookup of a peer's name never finishes. */
import { execFileSync } from "node:child_process";
import { closeSync, constants, openSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster, Node } from "./harness/cluster.js";
import { freePorts } from "./harness/ports.js";
import { until } from "./harness/until.js";

test.runIf(process.platform === "linux" && "execve" in process)(
  "a stopped node exits without waiting for a name lookup",
  async () => {
    const cluster = await Cluster.plan(0);
    // glibc reads this file in its first lookup, so a pipe blocks the lookup without a name server.
    const pipe = join(cluster.directory, "host.conf");
    execFileSync("mkfifo", [pipe]);
    const [client, peer, other] = await freePorts(3);
    const flags = [
      `--listen-client-urls=http://127.0.0.1:${client}`,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
      `--initial-cluster=n1=http://127.0.0.1:${peer},n2=http://localhost:${other}`,
    ];
    const node = new Node("n1", "", cluster.directory, flags, { env: { RESOLV_HOST_CONF: pipe } });
    onTestFinished(() => node.kill().then(() => cluster.close()));
    node.start();
    // Opening the pipe fails until it has a reader.
    const writer = await until("the lookup", () =>
      openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK),
    );
    onTestFinished(() => closeSync(writer));
    expect(await node.stop()).toBe(0);
    expect(node.log()).toContain('"stopped"');
  },
);
