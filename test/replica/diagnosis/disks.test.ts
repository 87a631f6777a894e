/** Findings about the members' disks, and what becomes of them when a member exits. */
import { expect, it } from "vitest";
import { Cluster } from "../cluster.js";

const MIB = 1024 ** 2;

function three(): Cluster {
  const s = new Cluster(3, {}, {}, () => ({ freeDiskBytes: 9_000 * MIB }));
  s.loop.advance(3_000);
  return s;
}

function findings(s: Cluster, node = 1) {
  s.loop.advance(1_000);
  return s.result(s.client(node).call("diagnosis.list", {})).findings;
}

const codes = (s: Cluster, node = 1): string[] =>
  findings(s, node).map(({ name, code, severity }) => `${name} ${code} ${severity}`);

it("the first survey uses a new measurement of each disk", () => {
  const s = three();
  s.measured[0] = { freeDiskBytes: 292 * MIB };
  s.measured[2] = { freeInodes: 0 };
  expect(findings(s)).toMatchObject([
    { name: "n3", code: "disk-full", cause: expect.stringContaining("0 inodes left") },
    { name: "n1", code: "disk-full", cause: expect.stringContaining("292 MiB left") },
  ]);
});

it("failing snapshots are reported with the space that they need", () => {
  const s = three();
  s.log(2).diskTrouble = { snapshotNeedsBytes: 90 * MIB };
  expect(findings(s)).toMatchObject([
    { name: "n2", code: "snapshots-failing", advice: expect.stringContaining("90 MiB") },
  ]);
  s.measured[1] = { freeInodes: 0 };
  expect(findings(s).at(-1)?.advice).toContain("until 1000 inodes are free");
});

it("a member's findings stay open until it reports again", () => {
  const s = three();
  s.measured[2] = { freeDiskBytes: MIB };
  expect(codes(s)).toEqual(["n3 disk-full critical"]);
  s.logs.isolate(s.log(3));
  s.loop.advance(180_000);
  expect(codes(s)).toEqual(["n3 disk-full critical", "n3 member-away warning"]);
  expect(findings(s)[0]?.cause).toMatch(/is full\. The member has not reported since\.$/);
  s.measured[2] = {};
  s.logs.rejoin(s.log(3));
  expect(codes(s)).toEqual([]);
});

it("damage is critical until it is repaired, and a warning for a day afterwards", () => {
  const s = three();
  s.log(2).diskTrouble = { damagedFiles: 1 };
  expect(codes(s)).toEqual(["n2 disk-damaged critical"]);
  s.log(2).diskTrouble = { damagedFiles: 1, repairedAgoMs: 0 };
  expect(codes(s)).toEqual(["n2 disk-damaged warning"]);
  s.log(2).diskTrouble = { damagedFiles: 1, repairedAgoMs: 24 * 3_600_000 };
  expect(codes(s)).toEqual([]);
});
