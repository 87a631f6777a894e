/**
 * etcd's messages have 64 bits for each number, and the node has fewer. What its API makes of them
 * is not checked again before it is encoded for the log.
 */
import { OPERATION_NAMES } from "holdfast-protocol";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ENUMS, type Field, MESSAGES, type MessageName } from "../../src/etcd/v3/messages.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
  for (const name of OPERATION_NAMES)
    node.coordinator.scripts[name] = call => call.fail({ code: "NO_SUCH_LEASE", message: "" });
});
afterAll(() => node.stop());

const NUMBERS = [0n, 7n, -1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)].map(String);
const REQUESTS: readonly (readonly [string, MessageName])[] = [
  ["kv/range", "RangeRequest"],
  ["kv/put", "PutRequest"],
  ["kv/txn", "TxnRequest"],
  ["kv/compaction", "CompactionRequest"],
  ["lease/grant", "LeaseGrantRequest"],
  ["lease/revoke", "LeaseRequest"],
  ["lease/timetolive", "LeaseTimeToLiveRequest"],
  ["lock/lock", "LockRequest"],
  ["election/campaign", "CampaignRequest"],
  ["election/proclaim", "ProclaimRequest"],
  ["election/resign", "ResignRequest"],
];

/** With this number in all fields, and the value of each enumeration that `choice` selects. */
function message(name: string, number: string, choice: number, depth = 0): object {
  const fields = Object.entries<Field>(MESSAGES[name as MessageName]);
  const made = fields.flatMap(([field, [, type, many]]): [string, unknown][] => {
    if (type === "bool" || (type.startsWith(".") && depth > 2)) return [];
    const value = type.startsWith(".")
      ? message(type.slice(1), number, choice, depth + 1)
      : type in ENUMS
        ? choice % ENUMS[type as keyof typeof ENUMS].length
        : type === "bytes"
          ? Buffer.from(field).toString("base64")
          : number;
    return [[field, many === undefined ? value : [value]]];
  });
  // A step of a transaction has one of its fields.
  const kept = name === "RequestOp" ? made.slice(choice % 4, (choice % 4) + 1) : made;
  return Object.fromEntries(kept);
}

const numbersIn = (value: unknown): readonly unknown[] =>
  typeof value === "number"
    ? [value]
    : typeof value === "object" && value !== null
      ? Object.entries(value).flatMap(([name, one]) => (name === "waitMs" ? [] : numbersIn(one)))
      : [];

test.each(REQUESTS)("%s passes on only numbers that the log can have", async (path, name) => {
  const { calls } = node.coordinator;
  const before = calls.length;
  for (const number of NUMBERS) {
    for (let choice = 0; choice < 20; choice += 1) {
      const body = JSON.stringify(message(name, number, choice));
      expect((await node.ask("POST", `/v3/${path}`, { body })).json).not.toMatchObject({
        code: 13,
      });
    }
  }
  expect(calls.length).toBeGreaterThan(before);
  const numbers = calls.slice(before).flatMap(({ params }) => numbersIn(params));
  expect(numbers.filter(one => !(Number.isSafeInteger(one) && Number(one) >= 0))).toEqual([]);
});
