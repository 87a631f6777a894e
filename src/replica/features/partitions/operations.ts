/** Operations on partition sets. Workers acquire the partitions themselves, with `lock.acquire`. */
import {
  inspectPartitions,
  listPartitionSets,
  PARTITION_LIMITS,
  type PartitionSummary,
  refuse,
  summarizePartitions,
} from "../../../state/index.js";
import { reading, writing } from "../../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import { pageFor } from "../../kernel/calls/visibility.js";
import { seeing, seeingList } from "../../kernel/permissions/operation-permissions.js";
import { observeShare } from "./share-stream.js";

const DEFAULT_LIMIT = 100;
/** A summary looks up every lock of its set, so a page ends when it covers this many partitions. */
const PARTITIONS_PER_PAGE = 2 * PARTITION_LIMITS.count;

const isLong = (): boolean => true;

const join = writing<"partition.join">(
  params => ({ kind: "partition.join", ...params }),
  result =>
    result.kind === "setJoined"
      ? { count: result.count, settleMs: result.settleMs, revision: result.revision }
      : null,
);

const leave = writing<"partition.leave">(
  ({ name, lease }) => ({ kind: "partition.leave", name, lease }),
  result => (result.kind === "setChanged" ? { left: result.changed } : null),
);

const forget = writing<"partition.forget">(
  ({ name }) => ({ kind: "partition.forget", name }),
  result => (result.kind === "setChanged" ? { forgotten: result.changed } : null),
);

const list = reading<"partition.list">((call, params) => {
  const { prefix = "", after = "", limit = DEFAULT_LIMIT } = params;
  const { state, revision } = call.core.machine;
  const page = pageFor(call, { after, limit }, place => {
    const { found, more } = listPartitionSets(state, prefix, place.after, place.limit);
    return { items: found, more };
  });
  const sets: PartitionSummary[] = [];
  let covered = 0;
  for (const set of page.items) {
    covered += set.count;
    if (covered > PARTITIONS_PER_PAGE) break;
    sets.push(summarizePartitions(state, set));
  }
  const more = page.more || sets.length < page.items.length;
  return { sets, more, ...(more ? { next: sets.at(-1)?.name ?? after } : {}), revision };
}, isLong);

const inspect = reading<"partition.inspect">(({ core }, { name }) => {
  const { state, revision } = core.machine;
  const set = state.partitions.get(name);
  if (set === undefined) return refuse("NO_SUCH_SET", { name });
  const { count, settleMs } = set;
  return { name, count, settleMs, ...inspectPartitions(state, set), revision };
}, isLong);

export const PARTITION_OPERATIONS: Operations<"partition"> = {
  "partition.join": inLog(join),
  "partition.leave": inLog(leave),
  "partition.observe": needing(seeing, observeShare),
  "partition.list": needing(seeingList, list),
  "partition.inspect": needing(seeing, inspect),
  "partition.forget": inLog(forget),
};
