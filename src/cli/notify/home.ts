/**
 * Chooses the prefix under which a group of notifiers keeps its keys. Each team has a prefix of its
 * own, so that one permission covers its notifiers and nobody else's. Notifiers without a user use
 * a common prefix.
 *
 * A group that already exists under the common prefix stays there for as long as it is permitted
 * to, because its running notifiers hold their election there. The choice depends only on the
 * keys and the permissions, so all notifiers of a team agree on it. It needs no write, because a
 * notifier must also start while the cluster is full.
 */
import type { CallOptions, Client } from "holdfast-client";
import type { WireResultOf } from "holdfast-protocol";
import { prefixOf, rootOption } from "../frame/endpoints.js";
import type { Announce } from "../held/messages.js";
import { isUsed, NOTIFY_PREFIX, type Place } from "./store.js";

/** The encoding keeps the prefix of the team `a` from covering the team `a/b`. */
export const teamPrefix = (team: string): string =>
  `${NOTIFY_PREFIX}team/${team.replace(/[^\w.@-]+/g, encodeRun)}/`;

const encodeRun = (run: string): string =>
  Buffer.from(run).toString("hex").toUpperCase().replace(/../g, "%$&");

export interface HomeOptions {
  readonly client: Client;
  readonly announce: Announce;
  /** Identifies the destination and the filter. A team's notifiers of one group elect one sender. */
  readonly group: string;
  /** By default, the team is the notifier's user. */
  readonly team?: string | undefined;
  /** The client's endpoints. Roles contain full names, so they include the namespace. */
  readonly endpoints?: string | undefined;
}

export interface Choice extends Place {
  /** False while a group with a team uses the common prefix. It must then keep choosing. */
  readonly isFinal: boolean;
}

type Permission = WireResultOf<"role.get">["permissions"][number];

function covers({ prefix, key, rangeEnd, toEnd }: Permission, wanted: string): boolean {
  if (key === undefined) return typeof prefix === "string" && wanted.startsWith(prefix);
  return key <= wanted && (toEnd === true || (rangeEnd !== undefined && rangeEnd > wanted));
}

export class Home {
  readonly #options: HomeOptions;
  #team: string | undefined;
  #hasWarned = false;

  constructor(options: HomeOptions) {
    this.#options = options;
    this.#team = options.team;
  }

  /** The command that grants the permission for the group's keys. */
  get grant(): string {
    const prefix = this.#team === undefined ? this.#common : teamPrefix(this.#team);
    return `holdfast role grant ROLE read,write ${this.#fullName(prefix)} --prefix${rootOption(this.#options)}`;
  }

  #fullName(name: string): string {
    return prefixOf(this.#options.endpoints) + name;
  }

  get #common(): string {
    return `${NOTIFY_PREFIX}${this.#options.group}/`;
  }

  async choose(calls: CallOptions): Promise<Choice> {
    const { client, group, team } = this.#options;
    // This call makes the client replace a rejected token, which `auth.whoami` would accept.
    const { mode } = await client.call("auth.status", {}, calls);
    const { user, roles } = await client.call("auth.whoami", {}, calls);
    // Without enforcement, a token that has expired must not move the notifier out of its group.
    this.#team = team ?? (user === undefined ? this.#team : String(user));
    const common = this.#common;
    if (this.#team === undefined) return { prefix: common, isFinal: true };
    const own = `${teamPrefix(this.#team)}${group}/`;
    const isAdmin = roles.includes("root");
    const mayUse = mode !== "on" || isAdmin ? () => true : await this.#permitted(roles, calls);
    if (!mayUse(common)) return { prefix: own, isFinal: true };
    if (!mayUse(own)) return { prefix: common, isFinal: false };
    if ((await isUsed(client, own, calls)) || !(await isUsed(client, common, calls)))
      return { prefix: own, isFinal: true };
    if (mode !== "off" && !isAdmin) this.#warn();
    return { prefix: common, next: own, isFinal: false };
  }

  /** Returns whether the roles allow reading and writing under a group's prefix. */
  async #permitted(
    roles: readonly string[],
    calls: CallOptions,
  ): Promise<(prefix: string) => boolean> {
    const { client } = this.#options;
    const found = await Promise.all(roles.map(role => client.call("role.get", { role }, calls)));
    const permissions = found.flatMap(role => role.permissions);
    return prefix =>
      (["read", "write"] as const).every(verb =>
        permissions.some(one => one.verbs.includes(verb) && covers(one, this.#fullName(prefix))),
      );
  }

  #warn(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#options.announce(
      "warning",
      `this notifier keeps its keys under ${this.#fullName(this.#common)}, which other teams' notifiers may share; ` +
        `after upgrading all its hosts, run "${this.grant}" and revoke the wider permission`,
    );
  }
}
