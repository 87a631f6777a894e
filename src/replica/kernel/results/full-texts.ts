/** The messages of the errors that a full budget causes. */
import type { BudgetName } from "../../../state/index.js";

/** The refusals of formats before 8 do not name their budget. */
interface Details {
  readonly budget?: BudgetName;
  readonly [field: string]: unknown;
}

const WHY = "run holdfast why to see what uses it";

export function queueFullText({ name, tenant, limit, of, limitBytes }: Details): string {
  if (of === "tenants") return tenantsText(limit);
  if (tenant !== undefined)
    return `tenant ${tenant} of ${name} would exceed its limit of ${limit} items, so nothing was pushed; retry later, or raise the tenant's maxItems`;
  return limitBytes === undefined
    ? `${name} has reached its limit of ${limit} items; add workers or raise maxItems`
    : `the items, dedupe keys and tenants of all work queues have used up their share of the state, ${limitBytes} bytes; ${WHY}`;
}

const tenantsText = (limit: unknown): string =>
  `the queue has reached its limit of ${limit} tenants, including those that only wait for their rate window; check that the tenant label names customers and not items, shorten the window, or divide the tenants among several queues`;

export const noRowText = ({ budget }: Details, rows: string): string =>
  budget === "state"
    ? "the state is full, and has no room to store the response (holdfast why shows what uses it)"
    : `the table of ${rows} is full`;

export function stateFullText(d: Details): string {
  if (d.mutes !== undefined)
    return `there are already ${d.mutes} mutes, which is the limit; list them with holdfast unmute --list, and remove some`;
  if (d.expectations !== undefined)
    return `there are already ${d.expectations} declarations, which is the limit; remove some with holdfast expect KIND NAME --clear`;
  if (d.work !== undefined)
    return "the cluster is processing too much other work to run this request; retry it";
  if (d.looks !== undefined)
    return "too many deadlock searches are running at the same time; retry the request";
  return d.limitBytes === undefined ? tooManyText(d) : tooLargeText(d);
}

function tooManyText({ budget, limit, of }: Details): string {
  if (of === "tenants") return tenantsText(limit);
  if (of === "workers")
    return `the partition set has reached its limit of ${limit} workers; stop some workers first`;
  if (of !== undefined)
    return `the cluster would exceed its limit of ${limit} ${of}; delete unused sets with holdfast partitions forget`;
  if (budget === "wait-graph")
    return `the wait-for graph has reached its limit of ${limit} lock requests, so this request cannot wait; ${WHY}`;
  const things = budget?.replace("-", " ") ?? "objects of this kind";
  return `the cluster has reached its limit of ${limit} ${things}; release or delete some first`;
}

function tooLargeText({ budget, jobs, sequenceKeys, limitBytes }: Details): string {
  if (jobs !== undefined)
    return `${jobs} jobs and their latest runs have used up their share of the state, ${limitBytes} bytes; remove unused jobs with holdfast job forget, or give all nodes a larger heap`;
  if (sequenceKeys !== undefined)
    return `${sequenceKeys} keys of sequences have used up their share of the state, ${limitBytes} bytes, so no number was allocated; ${WHY}`;
  const reserve = budget === "reserve" ? ", and its reserve has no room for this request" : "";
  return `the state has reached its limit of ${limitBytes} bytes${reserve}; ${WHY}, and delete or release something`;
}
