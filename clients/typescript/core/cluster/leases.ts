/**
 * Leases for tools that manage them directly. Each call sends one request, and the client does not
 * renew these leases.
 */

import { CALL_OPTIONS, callOptions, checkOptions } from "../arguments.js";
import type { ClientContext } from "../context.js";
import { type Page, pageOf } from "../protocol/parse.js";
import { textsOf } from "../protocol/text.js";
import type { Fields } from "../request/call.js";
import type { CallOptions } from "../types.js";
import type {
  LeaseDetails,
  LeaseGrantOptions,
  LeaseRevoked,
  Leases,
  LeaseTime,
  ListedLease,
} from "./cluster-types.js";

const GRANT_OPTIONS = callOptions("ttlMs", "lease", "owner", "labels");

export class LeasesImpl implements Leases {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  async grant(options: LeaseGrantOptions): Promise<LeaseTime> {
    checkOptions(options, GRANT_OPTIONS);
    const { ttlMs, lease, owner, labels } = options;
    const params = { ttlMs, lease, owner, labels };
    return this.#context.request("lease.grant", params, options, timeOf);
  }

  async keepalive(lease: string, options?: CallOptions): Promise<LeaseTime> {
    checkOptions(options, CALL_OPTIONS);
    return this.#context.request("lease.keepalive", { lease }, options, timeOf);
  }

  async revoke(lease: string, options?: CallOptions): Promise<LeaseRevoked> {
    checkOptions(options, CALL_OPTIONS);
    return this.#context.request("lease.revoke", { lease }, options, revokedOf);
  }

  async get(lease: string, options?: CallOptions): Promise<LeaseDetails> {
    checkOptions(options, CALL_OPTIONS);
    return this.#context.request("lease.get", { lease }, options, detailsOf);
  }

  async *list(options?: CallOptions): AsyncGenerator<ListedLease, void, undefined> {
    checkOptions(options, CALL_OPTIONS);
    let place: { readonly after?: string } = {};
    for (;;) {
      const { items, ok }: Page<ListedLease> = await this.#context.request(
        "lease.list",
        place,
        options,
        leasesOf,
      );
      yield* items;
      const last = items.at(-1)?.lease;
      if (ok.more !== true || typeof last !== "string") return;
      place = { after: last };
    }
  }
}

function timeOf(ok: Fields): LeaseTime {
  const { stamp: _stamp, ...time } = ok as unknown as LeaseTime & { readonly stamp?: number };
  return time;
}

const leasesOf = pageOf("leases", one => one as unknown as ListedLease);

const revokedOf = (ok: Fields): LeaseRevoked => ok as unknown as LeaseRevoked;

function detailsOf(ok: Fields): LeaseDetails {
  const details = ok as unknown as LeaseDetails;
  return details.keys === undefined ? details : { ...details, keys: textsOf(details.keys) };
}
