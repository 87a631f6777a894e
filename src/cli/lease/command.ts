/** `lease grant|keepalive|revoke|get|list`. */

import type { Command } from "commander";
import type { LeaseDetails, ListedLease } from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import { type CommonOptions, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable, table } from "../frame/output/table.js";
import { action, clusterCommand, durationMs, familyCommand, leaseId } from "../frame/program.js";
import { revoke } from "./revoke.js";

function grant(): Command {
  const command = clusterCommand("grant", "Create a lease, and print its id.")
    .argument("<ttl>", "time to live, from 1s to 24h", durationMs)
    .option("--owner <text>", "name of the owner, shown to others");
  return action<CommonOptions & { owner?: string }>(command, ([ttl = ""], options) =>
    withContext(options, async ({ client, json, print, printJson }) => {
      const owner = options.owner === undefined ? {} : { owner: options.owner };
      const made = await client.leases.grant({ ttlMs: durationMs(ttl), ...owner });
      if (json) printJson(made);
      else print(made.lease);
      return EXIT.done;
    }),
  );
}

function keepAlive(): Command {
  const command = clusterCommand("keepalive", "Renew a lease once, resetting it to its full TTL.")
    .alias("keep-alive")
    .argument("<lease>");
  return action<CommonOptions>(command, ([given = ""], options) =>
    withContext(options, async ({ client, json, print, printJson, say }) => {
      const lease = leaseId(given);
      const kept = await client.leases.keepalive(lease);
      if (json) printJson(kept);
      else print(`${lease} has ${formatDuration(kept.remainingMs)} left`);
      // etcdctl's command of this name keeps renewing. Scripts call this one in a loop.
      if (process.stderr.isTTY && !json)
        say("renewed once; run the command again before the lease expires");
      return EXIT.done;
    }),
  );
}

function describe(found: LeaseDetails): string {
  const times = `${formatDuration(found.remainingMs ?? 0)} of ${formatDuration(found.ttlMs ?? 0)}`;
  const owner = found.owner === undefined ? "" : `, owner ${printable(found.owner)}`;
  const keys = (found.keys ?? []).map(key => `  ${printable(key)}`);
  const more = (found.keyCount ?? 0) - keys.length;
  if (more > 0) keys.push(`  … and ${more} more`);
  return [`${found.lease} has ${times} left${owner}`, ...keys].join("\n");
}

function get(): Command {
  const command = clusterCommand("get", "Show a lease and its keys.")
    .aliases(["show", "timetolive"])
    .argument("<lease>");
  return action<CommonOptions>(command, ([given = ""], options) =>
    withContext(options, async ({ client, json, print, printJson, say }) => {
      const lease = leaseId(given);
      const found = await client.leases.get(lease);
      if (json) printJson(found);
      else if (found.ended !== undefined) say(`${lease} has ended (${found.ended.reason})`);
      else print(describe(found));
      return found.ended === undefined ? EXIT.done : EXIT.negative;
    }),
  );
}

const row = (lease: ListedLease): string[] => [
  lease.lease,
  formatDuration(lease.ttlMs),
  formatDuration(lease.remainingMs),
  String(lease.keyCount),
  lease.owner ?? "",
];

function list(): Command {
  return action<CommonOptions>(
    clusterCommand("list", "List all leases, or those in use in the namespace.").alias("ls"),
    (_args, options) =>
      withContext(options, async ({ client, json, print, printJson }) => {
        const leases: ListedLease[] = [];
        for await (const lease of client.leases.list()) leases.push(lease);
        if (json) printJson(leases);
        else if (leases.length > 0)
          print(table(["LEASE", "TTL", "REMAINING", "KEYS", "OWNER"], leases.map(row)));
        return EXIT.done;
      }),
  );
}

const lease = (): Command =>
  familyCommand("lease", "Grant, renew, revoke and inspect leases.", [
    grant(),
    keepAlive(),
    revoke(),
    get(),
    list(),
  ]);

export const leaseCommands: readonly (() => Command)[] = [lease];
