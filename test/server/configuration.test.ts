import { describe, expect, test } from "vitest";
import { ConfigurationError, configurationFrom } from "../../src/server/configuration.js";

const three = "n1=http://127.0.0.1:2380,n2=http://127.0.0.1:22380,n3=http://127.0.0.1:32380";

function refusal(flags: Parameters<typeof configurationFrom>[0]): string {
  try {
    configurationFrom(flags);
  } catch (error) {
    if (error instanceof ConfigurationError) return error.message;
    throw error;
  }
  return "accepted";
}

describe("configuration", () => {
  test("without flags is a durable single node on loopback", () => {
    const configuration = configurationFrom({});
    expect(configuration.dataDirectory).toBe("default.holdfast");
    expect(configuration.listenClient.map(e => e.url)).toEqual(["http://127.0.0.1:2379"]);
    expect(configuration.initialCluster).toEqual([
      { name: "default", peerUrls: ["http://127.0.0.1:2380"] },
    ]);
  });

  test("requires evidence for giving way only on request", () => {
    expect(configurationFrom({}).giveWayNeedsEvidence).toBe(false);
    expect(configurationFrom({ giveWayNeedsEvidence: "true" }).giveWayNeedsEvidence).toBe(true);
  });

  test("has the members of a cluster in one order, however they are written", () => {
    const reversed = three.split(",").reverse().join(",");
    const flags = { name: "n1", listenPeerUrls: "http://127.0.0.1:2380" };
    expect(configurationFrom({ ...flags, initialCluster: reversed }).initialCluster).toEqual(
      configurationFrom({ ...flags, initialCluster: three }).initialCluster,
    );
  });

  test("of a moved member may keep its --initial-cluster, and that of a new one must agree with it", () => {
    const told = "http://127.0.0.1:42380";
    const flags = { name: "n2", initialCluster: three, initialAdvertisePeerUrls: told };
    expect(refusal(flags)).toMatch(/^--initial-cluster: lists n2 at .* must be the same$/);
    const { advertisePeerUrls, initialCluster } = configurationFrom(flags, () => true);
    expect(advertisePeerUrls).toEqual([told]);
    expect(initialCluster.map(({ peerUrls }) => peerUrls)).toEqual([
      ["http://127.0.0.1:2380"],
      [told],
      ["http://127.0.0.1:32380"],
    ]);
  });

  test("has the amount of log between two snapshots", () => {
    expect(configurationFrom({}).snapshotAfterBytes).toBe(64 * 1024 * 1024);
    expect(configurationFrom({ snapshotAfterBytes: "65536" }).snapshotAfterBytes).toBe(65_536);
  });

  test("beyond loopback is refused, and --insecure allows it", () => {
    const flags = { listenClientUrls: "http://0.0.0.0:2379" };
    expect(refusal(flags)).toMatch(/^--listen-client-urls: .*--insecure/);
    expect(refusal({ ...flags, insecure: true })).toBe("accepted");
    // The values that the environment variable accepts.
    for (const insecure of ["true", "1", "TRUE"])
      expect(refusal({ ...flags, insecure })).toBe("accepted");
    for (const insecure of ["false", "0", ""])
      expect(refusal({ ...flags, insecure })).toMatch(/^--listen-client-urls/);
    expect(refusal({ ...flags, insecure: "no" })).toMatch(
      /^--insecure: "no" must be true or false/,
    );
    expect(refusal({ listenPeerUrls: "http://192.0.2.1:2380" })).toMatch(/^--listen-peer-urls/);
  });

  describe("listening on all addresses", () => {
    const open = { name: "n1", listenPeerUrls: "http://0.0.0.0:2380", insecure: true };

    test("a single member is dialled at an address of its machine", () => {
      const { advertisePeerUrls, initialCluster } = configurationFrom(open);
      expect(advertisePeerUrls).toHaveLength(1);
      expect(advertisePeerUrls[0]).toMatch(/^http:\/\/.+:2380$/);
      expect(advertisePeerUrls[0]).not.toContain("0.0.0.0");
      expect(initialCluster).toEqual([{ name: "n1", peerUrls: advertisePeerUrls }]);
      const told = { ...open, initialAdvertisePeerUrls: "http://0.0.0.0:2380" };
      expect(configurationFrom(told).advertisePeerUrls).toEqual(advertisePeerUrls);
    });

    test("clients and people get an address of its machine", () => {
      const listenClientUrls = "http://0.0.0.0:2379,http://n1.example:2379";
      const { advertiseClientUrls } = configurationFrom({ ...open, listenClientUrls });
      expect(advertiseClientUrls).toHaveLength(2);
      expect(advertiseClientUrls[0]).toMatch(/^http:\/\/.+:2379$/);
      expect(advertiseClientUrls[0]).not.toContain("0.0.0.0");
      expect(advertiseClientUrls[1]).toBe("http://n1.example:2379");
    });

    test("a member of several is dialled at its address in the cluster's flags", () => {
      const initialCluster = "n1=http://n1.example:2380,n2=http://n2.example:2380";
      const { advertisePeerUrls } = configurationFrom({ ...open, initialCluster });
      expect(advertisePeerUrls).toEqual(["http://n1.example:2380"]);
      const wild = "n1=http://n1.example:2380,n2=http://0.0.0.0:2380";
      expect(refusal({ ...open, initialCluster: wild })).toMatch(
        /^--initial-cluster: n2=http:\/\/0\.0\.0\.0:2380 is a wildcard address/,
      );
    });
  });

  test.each([
    [{ listenClientUrls: "127.0.0.1:2379" }, /^--listen-client-urls: .*http:\/\//],
    [{ dataDir: "" }, /^--data-dir: is empty/],
    [{ listenClientUrls: "" }, /^--listen-client-urls: is empty/],
    [
      { advertiseClientUrls: Array(17).fill("http://a:1").join() },
      /lists 17 URLs, but at most 16 are allowed/,
    ],
    [{ listenClientUrls: "https://127.0.0.1:2379" }, /needs --cert-file and --key-file/],
    [{ listenPeerUrls: "http://127.0.0.1/" }, /needs a port, like http:\/\/127.0.0.1:2379$/],
    [{ listenPeerUrls: "http://127.0.0.1:2380/x" }, /only a host and a port/],
    [{ initialClusterToken: "t".repeat(3_800) }, /token exceed 3600 bytes \(38\d\d\)/],
    [{ name: "a b" }, /^--name/],
    [{ logLevel: "loud" }, /^--log-level: "loud" must be one of/],
    [{ snapshotAfterBytes: "64k" }, /^--snapshot-after-bytes: "64k" must be a whole number/],
    [{ snapshotAfterBytes: "65535" }, /from 65536 to 17179869184/],
    [{ historyBytes: "1" }, /^--history-bytes: "1" must be a whole number of bytes from 1048576/],
    [{ quietTime: "60" }, /^--quiet-time: "60" must be a duration like 30s, 5m or 0$/],
    [{ historyRevisions: "x" }, /^--history-revisions: "x" must be a whole number from 1000/],
    [{ initialClusterState: "old" }, /^--initial-cluster-state/],
    [{ name: "n4", initialCluster: three }, /lists n1, n2, n3, but this member is --name n4/],
    [{ name: "n2", initialCluster: three }, /lists n2 at http:\/\/127.0.0.1:22380, but/],
    [{ name: "n1", initialCluster: "n1=http://127.0.0.1:0" }, /needs a fixed port/],
    [{ name: "n1", initialCluster: `${three},n4=http://127.0.0.1:2380` }, /listed twice/],
  ])("%o is refused by the name of its flag", (flags, message) => {
    expect(refusal(flags)).toMatch(message);
  });

  test("--initial-cluster lists at most 31 members", () => {
    const members = Array.from({ length: 32 }, (_, n) => `n${n}=http://127.0.0.1:${2380 + n}`);
    expect(refusal({ name: "n0", initialCluster: members.join() })).toMatch(/at most 31$/);
  });
});
