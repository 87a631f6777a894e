/** `lease revoke`. */

import type { Command } from "commander";
import type { Client } from "holdfast-client";
import { plural } from "holdfast-protocol";
import { removeAll } from "../frame/bulk.js";
import { type CommonOptions, type Context, complain, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { action, clusterCommand, leaseId } from "../frame/program.js";

interface RevokeOptions extends CommonOptions {
  readonly ownedBy?: string;
}

const HELP = `
Several leases are revoked separately, not atomically. Their holders lose their
locks and claims. holdfast lease list shows the owners.
In a namespace, --owned-by selects only leases that are in use there. A lease
that also holds something outside the namespace cannot be revoked from inside.`;

async function revokeOne(context: Context, lease: string): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const result = await client.leases.revoke(lease);
  if (json) printJson(result);
  else if (result.revoked) print("revoked");
  else say(`${lease} had already ended (${result.ended?.reason ?? "forgotten"})`);
  return result.revoked ? EXIT.done : EXIT.negative;
}

const revokeMany = (context: Context, leases: readonly string[]): Promise<number> =>
  removeAll(context, leases, {
    remove: async lease => Number((await context.client.leases.revoke(lease)).revoked),
    text: count => `revoked ${plural(count, "lease")}`,
  });

async function leasesOf(client: Client, ownedBy: string): Promise<string[]> {
  const leases: string[] = [];
  for await (const { lease, owner } of client.leases.list())
    if (owner === ownedBy) leases.push(lease);
  return leases;
}

export function revoke(): Command {
  const command = clusterCommand(
    "revoke",
    "Revoke a lease, deleting its keys and releasing its locks.",
  )
    .argument("[lease...]")
    .option("--owned-by <owner>", "all leases with exactly this owner")
    .addHelpText("after", HELP);
  return action<RevokeOptions>(command, async (given, options) => {
    const leases = given.map(leaseId);
    const { ownedBy } = options;
    if (leases.length > 0 === (ownedBy !== undefined))
      return complain("specify either leases or --owned-by", options);
    if (ownedBy === "") return complain("the owner must not be empty", options);
    return withContext(options, async context => {
      if (ownedBy !== undefined)
        return revokeMany(context, await leasesOf(context.client, ownedBy));
      const [first = ""] = leases;
      return leases.length === 1 ? revokeOne(context, first) : revokeMany(context, leases);
    });
  });
}
