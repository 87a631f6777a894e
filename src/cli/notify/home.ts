/**
 * Chooses the prefix under which a group of notifiers keeps its keys. Each team has a prefix of its
 * own, so that one permission covers its notifiers and nobody else's. Notifiers without a user use
 * a common prefix, as all notifiers did before release 0.7.0.
 *
 * A group that already exists under the common prefix stays there for as long as it is permitted
 * to, because older notifiers must take part in the same election. The choice depends only on the
 * keys and the permissions, so all notifiers of a team agree on it.
 */
import type { CallOptions, Client } from "holdfast-client";
import type { Announce } from "../held/messages.js";
import { NOTIFY_PREFIX, probe, type Store } from "./store.js";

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
}

export class Home {
  readonly #options: HomeOptions;
  readonly #store: Store;
  #team: string | undefined;
  /** Whether the group has a team, but still uses the common prefix. */
  #mayMove = false;
  #hasWarned = false;

  constructor(options: HomeOptions, store: Store) {
    this.#options = options;
    this.#store = store;
    this.#team = options.team;
  }

  /** The command that grants the permission for the group's keys. */
  get grant(): string {
    const prefix = this.#team === undefined ? this.#common : teamPrefix(this.#team);
    return `holdfast role grant ROLE read,write ${prefix} --prefix`;
  }

  get #common(): string {
    return `${NOTIFY_PREFIX}${this.#options.group}/`;
  }

  /** Whether the group has lost its keys or its permission under the common prefix. */
  async mustMove(calls: CallOptions): Promise<boolean> {
    return this.#mayMove && (await this.#store.peekMarker(calls)).value === undefined;
  }

  /** Returns the prefix to use, and the prefix that the group would move to. */
  async choose(calls: CallOptions): Promise<{ prefix: string; next?: string }> {
    const { client, group, team } = this.#options;
    const { user, roles } = await client.call("auth.whoami", {}, calls);
    this.#team = team ?? (user === undefined ? undefined : String(user));
    const own = this.#team === undefined ? undefined : `${teamPrefix(this.#team)}${group}/`;
    let choice: { prefix: string; next?: string } = { prefix: own ?? this.#common };
    const ofOwn = own === undefined ? "used" : await probe(client, own, calls);
    if (own !== undefined && ofOwn !== "used") {
      const ofCommon = await probe(client, this.#common, calls);
      if (ofCommon === "used" && ofOwn === "unused") choice = { prefix: this.#common, next: own };
      else if (ofCommon !== "denied" && ofOwn === "denied") choice = { prefix: this.#common };
    }
    if (choice.next !== undefined && !roles.includes("root")) await this.#warn(calls);
    this.#mayMove = own !== undefined && choice.prefix !== own;
    return choice;
  }

  async #warn(calls: CallOptions): Promise<void> {
    const { client, announce } = this.#options;
    if (this.#hasWarned || (await client.call("auth.status", {}, calls)).mode === "off") return;
    this.#hasWarned = true;
    announce(
      "warning",
      `other teams with a permission for ${NOTIFY_PREFIX} can read and replace this notifier; ` +
        `after upgrading all its hosts, run "${this.grant}" and revoke the wider permission`,
    );
  }
}
