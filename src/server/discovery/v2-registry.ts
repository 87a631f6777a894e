/**
 * Discovery over etcd's v2 API (`--discovery`). Each member is a key in the token's directory.
 * Another Holdfast cluster can act as the discovery service.
 */
import { ConfigurationError } from "../configuration-error.js";
import type { Registration, Registry } from "./registry.js";
import { ask, type ServiceAnswer, shownUrl } from "./request.js";

interface Node {
  readonly key: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly createdIndex?: number;
  readonly nodes?: readonly Node[];
}

const EXISTS = 105;

export class V2Registry implements Registry {
  readonly name: string;
  readonly #url: URL;

  constructor(url: URL) {
    this.#url = new URL(url);
    this.#url.pathname = url.pathname.replace(/\/+$/, "");
    this.name = shownUrl(this.#url);
  }

  async size(): Promise<number> {
    const answer = await ask(this.#at("/_config/size"), "GET");
    const size = Number(this.#node(answer).value);
    if (Number.isInteger(size) && size > 0) return size;
    throw new ConfigurationError(`--discovery: ${this.name} does not specify the cluster size`);
  }

  async registrations(): Promise<readonly Registration[]> {
    // Without a quorum read, a later response from another node could list fewer members.
    const { nodes = [] } = this.#node(await ask(this.#at("", "quorum=true"), "GET"));
    return nodes
      .filter(({ dir, value }) => dir !== true && value !== undefined)
      .sort((a, b) => (a.createdIndex ?? 0) - (b.createdIndex ?? 0))
      .map(({ key, value = "" }) => ({ id: key.slice(key.lastIndexOf("/") + 1), text: value }));
  }

  async register({ id, text }: Registration): Promise<void> {
    const form = new URLSearchParams({ value: text });
    const answer = await ask(this.#at(`/${id}`, "prevExist=false"), "PUT", form);
    if ((answer.body as { errorCode?: number } | null)?.errorCode !== EXISTS) this.#node(answer);
  }

  #at(path: string, query = ""): URL {
    const url = new URL(this.#url);
    url.pathname += path;
    url.search = query;
    return url;
  }

  #node({ status, body }: ServiceAnswer): Node {
    const { node, message } = (body ?? {}) as { node?: Node; message?: string };
    if (node !== undefined) return node;
    const why =
      status === 404
        ? `${this.name} was not found; the token was never created or has been deleted`
        : `${this.name} returned HTTP ${status}${message === undefined ? "" : `: ${message}`}`;
    throw new ConfigurationError(
      `--discovery: ${why}. Get a URL for a cluster of three with ` +
        `curl '${new URL("/new?size=3", this.name).href}'`,
    );
  }
}
