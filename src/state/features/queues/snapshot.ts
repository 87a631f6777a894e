/** Stores work queues and their items in a snapshot. */

import type { Reader, Writer } from "../../../base/codec.js";
import { count, flagged, flags, list, oneOf, struct } from "../../kernel/command/field.js";
import { labels } from "../../kernel/command/parts.js";
import { SINCE } from "../../kernel/formats.js";
import { storedText } from "../../kernel/snapshot/fields.js";
import { ITEM, readText } from "../../kernel/snapshot/format.js";
import type { ReadField, Section } from "../../kernel/snapshot/section.js";
import { IndexLoader } from "./index-loader.js";
import {
  atPriority,
  inTenant,
  MAX_SEQUENCES_PER_ITEM,
  NO_NUMBERS,
  type QueueItem,
} from "./item.js";
import { pauseRecord } from "./pause.js";
import { levelsRecord, PRIORITIES, priorityOf } from "./priorities.js";
import { batchRecord, MAX_BATCHES, NO_RATE } from "./rate.js";
import type { IssuedNumbers } from "./sequences/sequences.js";
import { COUNTED_SETTINGS, DEFAULT_SETTINGS, type QueueSettings, SETTINGS } from "./settings.js";
import { optionalFields } from "./settings-codec.js";
import { readTenant, tenantConfigRecord, writeTenant } from "./tenants/snapshot.js";
import { SHARED } from "./tenants/tenant.js";
import type { QueueRecord } from "./work-queue.js";
import type { TakenKey } from "./work-queues.js";

/** Follows the rate limit of a queue that has a limit. */
const rateRecord = struct({
  rateWindowMs: count,
  rateFreedMs: count,
  recentClaims: list(batchRecord, 2, MAX_BATCHES),
});

/** `explained` (since format 4) means that the pause's details follow. */
const pauseKind = struct({ paused: oneOf(["none", "plain", "explained"]) });

/** The end of a queue's record since format 10. */
const optionalParts = struct({
  flags,
  ...optionalFields("snapshotBit", storedText),
  expired: flagged(4, count),
  levels: flagged(8, levelsRecord),
});

const priority = oneOf(PRIORITIES);

function writeWorkQueue(into: Writer, record: QueueRecord, format: number): void {
  const { name, number, settings, pause } = record;
  const { rateLimit, rateWindowMs = 0 } = settings;
  into.string(name);
  into.count(number);
  for (const one of COUNTED_SETTINGS) into.count(settings[one]);
  into.boolean(settings.blockOnDead);
  if (format >= SINCE.rateLimits) {
    into.count(rateLimit ?? 0);
    if (rateLimit !== undefined) rateRecord.write(into, { ...record, rateWindowMs });
  }
  if (format >= SINCE.alternatingRetries) into.boolean(record.tookRetry);
  if (format >= SINCE.tenants) into.boolean(record.tenantConfig !== null);
  if (record.tenantConfig !== null) tenantConfigRecord.write(into, record.tenantConfig);
  const paused = pause !== null ? "explained" : settings.paused ? "plain" : "none";
  pauseKind.write(into, { paused });
  if (pause !== null) pauseRecord.write(into, pause);
  if (format >= SINCE.priorities) optionalParts.write(into, { ...settings, ...record });
}

function readWorkQueue(from: Reader, format: number, read: ReadField): QueueRecord {
  const name = readText(from, "name");
  const number = from.count("number");
  const settings: { -readonly [Name in keyof QueueSettings]: QueueSettings[Name] } = {
    ...DEFAULT_SETTINGS,
  };
  for (const one of COUNTED_SETTINGS) settings[one] = from.count(one);
  settings.blockOnDead = from.boolean("blockOnDead");
  const rateLimit = format < SINCE.rateLimits ? 0 : from.count("rateLimit");
  const rate = rateLimit === 0 ? null : read(rateRecord, from);
  if (rate !== null) Object.assign(settings, { rateLimit, rateWindowMs: rate.rateWindowMs });
  const { recentClaims, rateFreedMs } = rate ?? NO_RATE;
  const tookRetry = format >= SINCE.alternatingRetries && from.boolean("tookRetry");
  const hasTenants = format >= SINCE.tenants && from.boolean("hasTenants");
  const tenantConfig = hasTenants ? read(tenantConfigRecord, from) : null;
  const { paused } = read(pauseKind, from);
  settings.paused = paused !== "none";
  const pause = paused === "explained" ? read(pauseRecord, from) : null;
  const record = {
    name,
    number,
    settings,
    recentClaims,
    rateFreedMs,
    tookRetry,
    tenantConfig,
    pause,
  };
  if (format < SINCE.priorities) return record;

  for (const [part, value] of Object.entries(read(optionalParts, from)))
    Object.assign(part in SETTINGS ? settings : record, { [part]: value });
  return record;
}

function writeQueueItem(into: Writer, item: QueueItem, format: number): void {
  into.count(item.queue);
  into.count(item.id);
  into.string(item.value);
  into.string(item.group);
  into.string(item.dedupeKey);
  if (format >= SINCE.itemLabels) labels.write(into, item.labels ?? undefined);
  into.count(item.pushedMs);
  into.count(item.groupPosition);
  into.count(item.rank);
  if (format >= SINCE.alternatingRetries) into.count(item.retryRank);
  into.count(item.attempt);
  into.count(item.token);
  into.string(item.lease);
  into.count(item.dueMs);
  if (format >= SINCE.timedItems) into.count(item.atMs);
  into.boolean(item.dead);
  into.boolean(item.blocks);
  into.count(item.sinceMs);
  into.string(item.error);
  into.count(item.numbers.length);
  for (const { sequence, first, last } of item.numbers) {
    into.string(sequence);
    into.count(first);
    into.count(last);
  }
  if (format < SINCE.isolatedItems) return;
  into.count(item.crashes);
  into.boolean(item.isIsolated);
  into.string(item.nextIsolated);
  if (format >= SINCE.tenants) into.count(item.tenant ?? 0);
  if (item.tenant !== undefined) into.boolean(item.delaysTenant === true);
  if (format >= SINCE.priorities) priority.write(into, priorityOf(item));
  if (format >= SINCE.requeueChecksKeys) into.boolean(item.hasLostKey === true);
}

function readQueueItem(from: Reader, format: number, read: ReadField): QueueItem {
  const item = {
    queue: from.count("queue"),
    id: from.count("id"),
    value: readText(from, "value"),
    group: readText(from, "group"),
    dedupeKey: readText(from, "dedupeKey"),
    labels: format < SINCE.itemLabels ? null : (read(labels, from) ?? null),
    pushedMs: from.count("pushedMs"),
    groupPosition: from.count("groupPosition"),
    rank: from.count("rank"),
    retryRank: format < SINCE.alternatingRetries ? 0 : from.count("retryRank"),
    attempt: from.count("attempt"),
    token: from.count("token"),
    lease: readText(from, "lease"),
    dueMs: from.count("dueMs"),
    atMs: format < SINCE.timedItems ? 0 : from.count("atMs"),
    dead: from.boolean("dead"),
    blocks: from.boolean("blocks"),
    sinceMs: from.count("sinceMs"),
    error: readText(from, "error"),
    numbers: readNumbers(from),
    crashes: format < SINCE.isolatedItems ? 0 : from.count("crashes"),
    isIsolated: format < SINCE.isolatedItems ? false : from.boolean("isIsolated"),
    nextIsolated: format < SINCE.isolatedItems ? "" : readText(from, "nextIsolated"),
  };
  const tenant = format < SINCE.tenants ? 0 : from.count("tenant");
  const member = inTenant(item, tenant, tenant > 0 && from.boolean("delaysTenant"));
  if (format < SINCE.priorities) return member;
  const ranked = atPriority(member, read(priority, from));
  const hasLostKey = format >= SINCE.requeueChecksKeys && from.boolean("hasLostKey");
  return hasLostKey ? Object.assign(ranked, { hasLostKey }) : ranked;
}

function readNumbers(from: Reader): readonly IssuedNumbers[] {
  const size = from.items("numbers", MAX_SEQUENCES_PER_ITEM, 3);
  if (size === 0) return NO_NUMBERS;
  const numbers: IssuedNumbers[] = [];
  for (let i = 0; i < size; i++) {
    const sequence = readText(from, "sequence");
    numbers.push({ sequence, first: from.count("first"), last: from.count("last") });
  }
  return numbers;
}

/** Format 10 has a boolean instead, which has the same encoding. */
const keyMode = oneOf(["plain", "untilFinished", "latest", "replace", "ofTenant", "reclaimed"], {
  latest: SINCE.latestValues,
  replace: SINCE.replaceSupersedes,
  ofTenant: SINCE.keysOfTenants,
  reclaimed: SINCE.requeueChecksKeys,
});

function writeTakenKey(into: Writer, taken: TakenKey, format: number): void {
  into.count(taken.queue);
  into.string(taken.key);
  into.count(taken.id);
  into.count(taken.untilMs);
  if (taken.supersededId !== undefined) {
    keyMode.write(into, taken.startsAfresh ? "replace" : "latest");
    into.count(taken.supersededId);
  } else if (taken.tenant !== undefined) {
    keyMode.write(into, "ofTenant");
    into.string(taken.tenant);
  } else if (format >= SINCE.itemKeys) {
    const mode = taken.untilFinished ? "untilFinished" : "plain";
    keyMode.write(into, taken.isReclaimed ? "reclaimed" : mode);
    if (format >= SINCE.requeueChecksKeys) into.count(taken.earlierId ?? 0);
  }
}

function readTakenKey(from: Reader, format: number, read: ReadField): TakenKey {
  const queue = from.count("queue");
  const key = readText(from, "key");
  const id = from.count("id");
  const untilMs = from.count("untilMs");
  const mode = format < SINCE.itemKeys ? "plain" : read(keyMode, from);
  if (mode === "ofTenant") return { queue, key, id, untilMs, tenant: readText(from, "tenant") };
  if (mode === "latest" || mode === "replace") {
    const supersededId = from.count("supersededId");
    return mode === "latest"
      ? { queue, key, id, untilMs, untilFinished: true, supersededId }
      : { queue, key, id, untilMs, untilFinished: true, supersededId, startsAfresh: true };
  }

  let taken: TakenKey =
    mode === "plain"
      ? { queue, key, id, untilMs }
      : { queue, key, id, untilMs, untilFinished: true };
  if (mode === "reclaimed") taken = { ...taken, isReclaimed: true };
  const earlierId = format < SINCE.requeueChecksKeys ? 0 : from.count("earlierId");
  return earlierId === 0 ? taken : { ...taken, earlierId };
}

export const WORK_QUEUES: Section = {
  parts: (
    {
      entryFormat,
      workQueues: { counter, expiryFromMs, lastUnmarkedId, records, items, tenants, takenKeys },
    },
    out,
  ) => [
    out.one(counter > 0, ITEM.counter, into => {
      into.count(counter);
      if (entryFormat >= SINCE.noExpiryInHold) into.count(expiryFromMs);
      if (entryFormat >= SINCE.requeueChecksKeys) into.count(lastUnmarkedId);
    }),
    out.all(records, ITEM.workQueue, (into, record) => writeWorkQueue(into, record, entryFormat)),
    out.all(tenants.records, ITEM.tenant, writeTenant),
    out.all(items, ITEM.queueItem, (into, item) => writeQueueItem(into, item, entryFormat)),
    out.all(takenKeys, ITEM.takenKey, (into, key) => writeTakenKey(into, key, entryFormat)),
  ],
  load: (state, read) => {
    const { workQueues, leases } = state;
    const index = new IndexLoader(workQueues);
    return {
      [ITEM.counter]: from => {
        workQueues.counter = from.count("counter");
        if (state.entryFormat >= SINCE.noExpiryInHold)
          workQueues.expiryFromMs = from.count("expiryFromMs");
        if (state.entryFormat >= SINCE.requeueChecksKeys)
          workQueues.lastUnmarkedId = from.count("lastUnmarkedId");
      },
      [ITEM.workQueue]: from => workQueues.add(readWorkQueue(from, state.entryFormat, read)),
      [ITEM.tenant]: from => {
        const tenant = readTenant(from, read);
        const queue = workQueues.has(tenant) ? workQueues.ofItem(tenant) : undefined;
        if (!queue?.tenantConfig || (tenant.name === SHARED) !== (queue.tenants === null))
          throw from.error("tenant", "belongs to no queue with tenants");
        workQueues.tenants.add(queue, tenant);
      },
      [ITEM.queueItem]: from => {
        const item = readQueueItem(from, state.entryFormat, read);
        if (!workQueues.has(item)) throw from.error("item", "belongs to no queue");
        if (item.token > 0 && !leases.has(item.lease))
          throw from.error("item", "has no live lease");
        if (item.tenant && workQueues.tenants.get(item.tenant)?.record.queue !== item.queue)
          throw from.error("item", "belongs to no tenant");
        const queue = workQueues.ofItem(item);
        index.add(queue, item);
        workQueues.store(queue, null, item);
      },
      [ITEM.takenKey]: from => {
        const taken = readTakenKey(from, state.entryFormat, read);
        if (!workQueues.has(taken)) throw from.error("dedupe key", "belongs to no queue");
        workQueues.takeKey(taken);
      },
      finish: () => index.finish(),
    };
  },
};
