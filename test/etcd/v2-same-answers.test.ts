/** Sends random requests to `/v2/keys` of Holdfast and of etcd, and compares answers and events. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { RealEtcd } from "./real-etcd.js";
import { randomV2Requests, type V2Request } from "./v2-requests.js";

const REQUESTS = 250;

interface Node {
  readonly key?: string;
  readonly modifiedIndex?: number;
}
interface Answer {
  readonly action?: string;
  readonly node?: Node;
  readonly prevNode?: Node;
  readonly errorCode?: number;
  readonly index?: number;
}

const MASKED = ["modifiedIndex", "createdIndex", "index", "expiration"];

/** Removes indexes and times, and the `ttl` of `prevNode`, which Holdfast does not report. */
const masked = (answer: Answer): unknown =>
  JSON.parse(
    JSON.stringify(answer, (name, value: unknown) => {
      if (MASKED.includes(name)) return undefined;
      // A few seconds may have passed.
      if (name === "ttl") return Math.round(Number(value) / 100);
      if (name === "prevNode") return { ...(value as object), ttl: undefined };
      const isText = typeof value === "string";
      return isText ? value.replace(/\d{20}|\[\d+ != \d+\]/g, "N") : value;
    }),
  );

/** Removes known differences: the `ttl` of old events, and the action of a conditional delete. */
const withoutTimes = (event: unknown): unknown =>
  JSON.parse(
    JSON.stringify(event, (name, value: unknown) => {
      if (name === "ttl") return undefined;
      return value === "compareAndDelete" ? "delete" : value;
    }),
  );

/** One of the two servers, with the last index of each path. */
class Side {
  readonly #url: string;
  readonly #indexes = new Map<string, number>();

  constructor(url: string) {
    this.#url = url;
  }

  async ask({ method, path, form, index }: V2Request) {
    const present = this.#indexes.get(path) ?? 1;
    const condition = index && { prevIndex: String(index === "present" ? present : present + 1) };
    const fields = new URLSearchParams({ ...form, ...condition });
    const inBody = method === "PUT" || method === "POST";
    const query = inBody || fields.size === 0 ? "" : `?${fields}`;
    const response = await fetch(`${this.#url}/v2/keys${encodeURI(path)}${query}`, {
      method,
      ...(inBody ? { body: fields } : {}),
    });
    const answer = (await response.json()) as Answer;
    const { key, modifiedIndex } = answer.node ?? {};
    if (key !== undefined && modifiedIndex !== undefined) this.#indexes.set(key, modifiedIndex);
    const headers = ["content-type", "x-etcd-index", "x-raft-term", "x-etcd-cluster-id"];
    const told = headers.map(name => response.headers.get(name) !== null);
    return { status: response.status, told, answer: masked(answer) };
  }

  async index(): Promise<number> {
    const response = await fetch(`${this.#url}/v2/keys/`);
    await response.arrayBuffer();
    return Number(response.headers.get("x-etcd-index"));
  }

  /** All events after `from`, read by one wait after the other. */
  async events(from: number): Promise<readonly unknown[]> {
    const events: unknown[] = [];
    const last = await this.index();
    for (let next = from + 1; next <= last; ) {
      const url = `${this.#url}/v2/keys/?wait=true&recursive=true&waitIndex=${next}`;
      const signal = AbortSignal.timeout(500);
      // The last revisions may have no event.
      const response = await fetch(url, { signal })
        .then(answer => answer.json() as Promise<Answer>)
        .catch(() => null);
      if (response === null) break;
      events.push(withoutTimes(masked(response)));
      next = (response.node?.modifiedIndex ?? last) + 1;
    }
    return events;
  }
}

describe("etcd's v2 API beside a real etcd", () => {
  let cluster: Cluster;
  let etcd: RealEtcd;
  beforeAll(async () => {
    etcd = await RealEtcd.start("default", ["--enable-v2"]);
    cluster = await Cluster.start(1);
    await etcd.ready();
  });
  afterAll(async () => {
    await etcd?.close();
    await cluster?.close();
  });

  test("requests get the same answers, and waits the same events", async () => {
    const own = new Side(cluster.nodes[0]?.url ?? "");
    const theirs = new Side(etcd.url);
    const begins = await Promise.all([own.index(), theirs.index()]);
    const seed = Number(process.env["SEED"] ?? 1);
    for (const request of randomV2Requests(seed, REQUESTS)) {
      const [answer, expected] = await Promise.all([own.ask(request), theirs.ask(request)]);
      expect({ request, ...answer }).toEqual({ request, ...expected });
    }
    const [told, expected] = await Promise.all([own.events(begins[0]), theirs.events(begins[1])]);
    expect(told).toEqual(expected);
  });

  test("a directory ends with its time to live, and a stream reports that as one event", async () => {
    const eventsOf = async (url: string): Promise<unknown> => {
      const put = (path: string, form: Record<string, string>) =>
        fetch(`${url}/v2/keys${path}`, { method: "PUT", body: new URLSearchParams(form) });
      const made = await put("/services/web", { dir: "true", ttl: "1" });
      const { node } = (await made.json()) as Answer;
      const waitIndex = String((node?.modifiedIndex ?? 0) + 1);
      const query = new URLSearchParams({
        wait: "true",
        stream: "true",
        recursive: "true",
        waitIndex,
      });
      const response = await fetch(`${url}/v2/keys/services?${query}`);
      await put("/services/web/host", { value: "10.0.0.1" });
      const events: unknown[] = [];
      for await (const chunk of response.body ?? []) {
        const lines = Buffer.from(chunk).toString().trim().split("\n");
        events.push(...lines.map(line => masked(JSON.parse(line) as Answer)));
        if (lines.at(-1)?.includes('"expire"') === true) break;
      }
      const left = await fetch(`${url}/v2/keys/services?recursive=true`);
      return { events, left: masked((await left.json()) as Answer) };
    };
    const [own, theirs] = await Promise.all([
      eventsOf(cluster.nodes[0]?.url ?? ""),
      eventsOf(etcd.url),
    ]);
    expect(own).toEqual(theirs);
  });
});
