/**
 * Discovery over etcd's v3 API, as in etcd 3.6 and later. Uses the JSON gateway.
 */

import { shellWord } from "holdfast-protocol";
import { ConfigurationError } from "../configuration-error.js";
import type { Registration, Registry } from "./registry.js";
import { ask, shownUrl } from "./request.js";

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision: string;
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const textOf = (encoded = ""): string => Buffer.from(encoded, "base64").toString();

export class V3Registry implements Registry {
  readonly name: string;
  readonly #endpoints: readonly URL[];
  readonly #directory: string;

  constructor(endpoints: readonly URL[], token: string) {
    this.#endpoints = endpoints;
    this.#directory = `/_etcd/registry/${token}`;
    this.name = `${token} at ${endpoints.map(shownUrl).join(", ")}`;
  }

  async size(): Promise<number> {
    const key = `${this.#directory}/_config/size`;
    const [found] = await this.#range({ key: base64(key) });
    const size = Number(textOf(found?.value));
    if (found !== undefined && Number.isInteger(size) && size > 0) return size;
    const endpoints = this.#endpoints.map(({ origin }) => origin).join();
    throw new ConfigurationError(
      `--discovery-token: ${this.name} does not specify the cluster size. For three members, ` +
        `run etcdctl put ${shellWord(key)} 3 --endpoints ${shellWord(endpoints)}`,
    );
  }

  async registrations(): Promise<readonly Registration[]> {
    const members = `${this.#directory}/members`;
    const range = { key: base64(`${members}/`), range_end: base64(`${members}0`) };
    return [...(await this.#range(range))]
      .sort((a, b) => Number(a.create_revision) - Number(b.create_revision))
      .map(({ key, value }) => ({
        id: textOf(key).slice(members.length + 1),
        text: textOf(value),
      }));
  }

  async register({ id, text }: Registration): Promise<void> {
    const key = base64(`${this.#directory}/members/${id}`);
    await this.#post("/v3/kv/txn", {
      compare: [{ key, target: "CREATE", result: "EQUAL", create_revision: 0 }],
      success: [{ request_put: { key, value: base64(text) } }],
    });
  }

  async #range(range: object): Promise<readonly KeyValue[]> {
    const { kvs = [] } = (await this.#post("/v3/kv/range", range)) as {
      readonly kvs?: readonly KeyValue[];
    };
    return kvs;
  }

  /** Tries the endpoints in turn. */
  async #post(path: string, body: object): Promise<object> {
    const failures: string[] = [];
    for (const endpoint of this.#endpoints) {
      try {
        const answer = await ask(new URL(path, endpoint), "POST", JSON.stringify(body));
        if (answer.status === 200 && typeof answer.body === "object" && answer.body !== null)
          return answer.body;
        const { message = "it has no JSON gateway" } = (answer.body ?? {}) as { message?: string };
        failures.push(`${shownUrl(endpoint)} returned HTTP ${answer.status}: ${message}`);
      } catch (error) {
        failures.push((error as Error).message);
      }
    }
    throw new Error(failures.join("; "));
  }
}
