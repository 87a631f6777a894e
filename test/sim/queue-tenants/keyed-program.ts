/**
 * Adds keys, priorities and expiry to the program of the queue with tenants. Until the upgrade is
 * finalized, the cluster accepts only plain keys, and the priority label has no meaning.
 */
import { oneOf } from "../disaster/choice.js";
import type { Workload } from "../work.js";
import { LABEL, NAME as name } from "./backlog.js";
import { type Host, TENANTS } from "./host.js";
import { isConfigured } from "./operator.js";
import { FRAGILE, hostOf, MAX_LEFT, useTenants } from "./program.js";

const PRIORITY = "urgency";
const SPELLINGS = ["high", "HIGH", "normal", "", "low", "Low"];
const MODES = ["replace", "replace", "untilFinished", undefined] as const;
/** So many urgent items make a lower level overdue. */
const BURST = 12;

export const queueKeys: Workload = (me, work) =>
  useTenants(hostOf(me, work), { maxPauseMs: 80, produce, someItem: keyedItem });

async function produce(host: Host): Promise<void> {
  if (!isConfigured(host)) return;
  const { client, random } = host;
  const { backlog, left } = host.model();
  const dice = random.below(52);
  if (dice < (backlog.settings.priorityLabel === undefined ? 12 : 1)) {
    await client.call("queue.configure", {
      name,
      priorityLabel: random.below(4) === 0 ? "" : PRIORITY,
      keepDeadMs: oneOf(random, [0, 600_000]),
      blockOnDead: random.below(2) === 0,
    });
  } else if (dice < 12) {
    await (left < MAX_LEFT ? pushBurst(host) : find(host));
  } else if (dice < 28) {
    const items = Array.from({ length: 1 + random.below(3) }, () => keyedItem(host));
    if (left < 2 * MAX_LEFT) await client.call("queue.push", { name, items });
  } else if (dice < 35) {
    const includeRunning = random.below(2) === 0;
    await client.call("queue.cancel", { name, dedupeKey: someKey(host), includeRunning });
  } else if (dice < 39) {
    await find(host);
  } else if (dice === 39) {
    await client.call("queue.dropkeys", { name });
  } else {
    await retryFragile(host);
  }
  host.count("keyed operation");
}

/**
 * Items of this key often die, so requeues meet the items that have taken the key meanwhile. The
 * key mostly keeps its mode and group, because only then does it get a blocker and a later item.
 */
async function retryFragile({ client, random, model }: Host): Promise<void> {
  const all = model().backlog.all.filter(({ key }) => key === FRAGILE);
  const dead = all.filter(({ state }) => state === "dead");
  const dice = random.below(12);
  if (dead.length > 0 && dice < 4) {
    await client.call("queue.requeue", { name, ids: dead.map(({ id }) => id) });
  } else if (all.length > 1 && dice < 6) {
    await client.call("queue.purge", { name, ids: all.slice(-1).map(({ id }) => id) });
  } else {
    const [value, labels] = [JSON.stringify(FRAGILE), { [PRIORITY]: "high" }];
    const dedupeMode = random.below(8) === 0 ? "replace" : "untilFinished";
    const group = random.below(4) === 0 ? {} : { group: "brittle" };
    const item = { value, labels, dedupeKey: FRAGILE, dedupeMode, ...group } as const;
    await client.call("queue.push", { name, items: [item] });
  }
}

/** All tenants compete for the key `common`. */
const someKey = ({ random }: Host, tenant = oneOf(random, TENANTS)): string =>
  oneOf(random, [`${tenant}/1`, `${tenant}/1`, `${tenant}/1`, `${tenant}/2`, "common"]);

function keyedItem(host: Host) {
  const { random } = host;
  const tenant = oneOf(random, TENANTS);
  const dedupeKey = someKey(host, tenant);
  const dedupeMode = oneOf(random, MODES);
  const group = oneOf(random, ["", dedupeKey, "all"]);
  return {
    value: host.sized(String(random.below(1_000_000))),
    labels: { [LABEL]: tenant, [PRIORITY]: oneOf(random, SPELLINGS) },
    delayMs: random.below(4) === 0 ? random.below(300) : 0,
    dedupeKey,
    ...(dedupeMode === undefined ? {} : { dedupeMode }),
    ...(random.below(3) === 0 ? { dedupeMs: random.below(500) } : {}),
    ...(group === "" ? {} : { group }),
  };
}

/** The urgent items compete with the lower levels of their own tenant, and of other tenants. */
async function pushBurst({ client, random }: Host): Promise<void> {
  const urgent = oneOf(random, TENANTS);
  const item = (tenant: string, level: string) => ({
    value: "1",
    labels: { [LABEL]: tenant, [PRIORITY]: level },
  });
  const items = [
    ...["low", "low", "normal"].map(level => item(oneOf(random, TENANTS), level)),
    ...Array.from({ length: BURST }, () => item(urgent, "high")),
  ];
  await client.call("queue.push", { name, items });
}

/** Unless an item regains the key, the holders before and after the call restrict the result. */
async function find(host: Host): Promise<void> {
  const dedupeKey = someKey(host);
  const { keys, lastId } = host.model();
  const [before, regainedBefore] = [keys.holderOf(dedupeKey), keys.regained.length];
  const { item } = await host.client.call("queue.find", { name, dedupeKey });
  const id = item === undefined ? undefined : Number(item.id);
  const regained = keys.regained.slice(regainedBefore);
  if (id === before?.id || regained.includes(dedupeKey)) return;
  if (before !== undefined && before === keys.holderOf(dedupeKey))
    host.fail(`find missed item ${before.id}, which holds its key`);
  if (id !== undefined && id <= lastId) host.fail(`find returned item ${id}, which lost its key`);
}
