/** The admission rules alone: which peers are admitted, what is on disk when, and who may vote. */
import { beforeEach, describe, expect, test } from "vitest";
import { logIndex, nodeId } from "../../src/base/ids.js";
import { PeerAdmission } from "../../src/log/peer-admission.js";
import type { Configuration, Member } from "../../src/raft/message/index.js";
import type { Storage, StorageDone } from "../../src/storage/contract.js";

const [SELF, B, C] = [nodeId(1), nodeId(2), nodeId(3)];
const OWN = "1".repeat(16);
const INCARNATION_B = "b".repeat(16);
const INCARNATION_C = "c".repeat(16);

function member(id: typeof SELF, incarnation = ""): Member {
  const name = `n${id}`;
  const peerUrls = [`http://${name}:2380`];
  return { id, name, role: "voter", peerUrls, clientUrls: [], incarnation, since: logIndex(0) };
}

const configurationOf = (...members: Member[]): Configuration => ({
  members,
  outgoingVoters: [],
  removed: [],
});
const NEW = configurationOf(member(SELF), member(B), member(C));
const KNOWN = configurationOf(
  member(SELF, OWN),
  member(B, INCARNATION_B),
  member(C, INCARNATION_C),
);

let writes: { peer: number; incarnation: string; done: StorageDone }[];
let admissions: number;

function admission(
  configuration: Configuration,
  recorded: readonly (readonly [typeof SELF, string])[] = [],
): PeerAdmission {
  const recordPeer: Storage["recordPeer"] = (peer, incarnation, done) => {
    writes.push({ peer, incarnation, done });
  };
  return new PeerAdmission({
    self: SELF,
    name: "n1",
    incarnation: OWN,
    storage: { recordPeer } as Storage,
    recorded: new Map(recorded),
    configuration,
    isRemovalFinal: () => true,
    recordedPeer: admitted => {
      if (admitted) admissions += 1;
    },
  });
}

beforeEach(() => {
  writes = [];
  admissions = 0;
});

describe("a new node", () => {
  test("that has admitted a peer has proved nothing: only its own admission by a peer counts", () => {
    const node = admission(NEW);
    expect(node.hello(B, INCARNATION_B, "x")).toBeNull();
    expect(node.hello(C, INCARNATION_C, "x")).toBeNull();
    expect(writes).toEqual([]);
    expect(node.isRecorded(B)).toBe(false);
    expect(node.mayVote).toBe(false);
  });

  test("becomes active once everybody has admitted it and that is on disk", () => {
    const node = admission(NEW);
    for (const [peer, incarnation] of [
      [B, INCARNATION_B],
      [C, INCARNATION_C],
    ] as const) {
      node.hello(peer, incarnation, "x");
      node.accepted(peer);
    }
    expect(node.mayVote).toBe(false);
    expect(node.waitingFor()).toContain("n2 (http://n2:2380) and n3 (http://n3:2380)");
    writes[0]?.done(null);
    expect(node.isRecorded(B)).toBe(true);
    expect(node.mayVote).toBe(false);
    expect(node.waitingFor()).not.toContain("n2");
    writes[1]?.done(null);
    expect(node.mayVote).toBe(true);
    expect(node.waitingFor()).toBeNull();
    expect(admissions).toBe(1);
  });

  test("does not become active if the disk has failed", () => {
    const node = admission(configurationOf(member(SELF), member(B)));
    node.hello(B, INCARNATION_B, "x");
    node.accepted(B);
    writes[0]?.done({ code: "DISK_ERROR", file: "f", offset: null, message: "", remedy: "" });
    expect(node.mayVote).toBe(false);
    expect(node.isRecorded(B)).toBe(false);
  });

  test("that is alone becomes active at once", () => {
    expect(admission(configurationOf(member(SELF))).mayVote).toBe(true);
  });
});

describe("a peer's incarnation", () => {
  test("is fixed once it was admitted, already before it is on disk", () => {
    const node = admission(NEW);
    expect(node.hello(B, INCARNATION_B, "x")).toBeNull();
    expect(node.hello(B, "e".repeat(16), "x")).toBe("replaced");
    expect(node.hello(B, INCARNATION_B, "x")).toBeNull();
  });

  test("is remembered by a restarted node, from its records and from its log", () => {
    const fromRecords = admission(NEW, [[B, INCARNATION_B]]);
    const fromLog = admission(KNOWN);
    for (const node of [fromRecords, fromLog]) {
      expect(node.isRecorded(B)).toBe(true);
      expect(node.hello(B, "e".repeat(16), "x")).toBe("replaced");
    }
    expect(fromRecords.mayVote).toBe(false);
    expect(fromLog.mayVote).toBe(true);
  });

  test("of a node that is no member is not admitted", () => {
    expect(admission(KNOWN).hello(nodeId(9), "9".repeat(16), "x")).toBe("unknown");
  });
});

const joining = (incarnation: string, name = "x", peerUrls: readonly string[] = []) => ({
  clusterToken: "",
  name,
  incarnation,
  peerUrls,
});

test("a joining node gets the id of the future member, not of one with that name which is being removed", () => {
  const named = (id: typeof B, incarnation: string): Member => ({
    ...member(id, incarnation),
    name: "x",
    since: logIndex(5),
  });
  const [gone, next] = [named(B, INCARNATION_B), named(C, "")];
  const node = admission(configurationOf(member(SELF, OWN), gone, next));
  expect(node.joins(joining(INCARNATION_C))).toBe(C);
  expect(node.joins(joining(INCARNATION_B))).toBe(B);
  const taken = admission(configurationOf(member(SELF, OWN), gone));
  expect(taken.joins(joining(INCARNATION_C))).toBe("replaced");
});

describe("a restarted node", () => {
  test("with a record of everybody becomes active at once; with fewer it asks again", () => {
    const all = [
      [B, INCARNATION_B],
      [C, INCARNATION_C],
    ] as const;
    expect(admission(NEW, all).mayVote).toBe(true);
    expect(admission(NEW, all.slice(0, 1)).mayVote).toBe(false);
  });
});

describe("the configuration", () => {
  test("that has another incarnation of this node is detected", () => {
    const node = admission(NEW);
    expect(node.configured(KNOWN)).toBe(true);
    expect(node.configured(configurationOf(member(SELF, "e".repeat(16))))).toBe(false);
  });

  test("is completed with what is on disk and with client URLs, and never changes an incarnation", () => {
    const node = admission(NEW);
    node.hello(B, INCARNATION_B, "x");
    node.reachedAt(B, "n2", ["http://n2:2379"]);
    expect(node.completed(NEW, [])?.members[1]?.incarnation).toBe("");
    node.accepted(B);
    writes[0]?.done(null);
    const completed = node.completed(NEW, ["http://n1:2379"]);
    expect(completed?.members).toEqual([
      { ...member(SELF, OWN), clientUrls: ["http://n1:2379"] },
      { ...member(B, INCARNATION_B), clientUrls: ["http://n2:2379"] },
      member(C),
    ]);
    expect(admission(KNOWN).completed(KNOWN, [])).toBeNull();
  });
});
