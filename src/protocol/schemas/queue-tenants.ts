/** The operations that configure and list the tenants of a work queue. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { Consistency, count, flag, marked, QueueName, record, remark, text } from "./fields.js";

export const Tenant = text("The name of a tenant, which is the value of the tenant label.", 1);
const Label = Type.String({
  pattern: "^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$",
  description: "The name of the label that contains an item's tenant.",
});

const limits = {
  maxClaimed: Type.Optional(
    count(
      "The maximum number of a tenant's items that can be claimed at the same time. 0 means no limit.",
      0,
      1_000_000,
    ),
  ),
  maxItems: Type.Optional(
    count(
      "The maximum number of a tenant's items, including dead items. 0 means no limit.",
      0,
      LIMITS.queueItems,
    ),
  ),
  rateLimit: Type.Optional(
    count(
      "The maximum number of a tenant's items that can be claimed in any period of `rateWindowMs`. 0 means no limit.",
      0,
      LIMITS.queueRateLimit,
    ),
  ),
  rateWindowMs: Type.Optional(
    count(
      "The window of `rateLimit`. Defaults to the current window, or to 1 minute.",
      1,
      LIMITS.queueDelayMaxMs,
    ),
  ),
};
const ReturnDelaysTenant = flag(
  "Whether a tenant gets no claims while an item that a worker has returned with a delay is waiting.",
);
export const TenantSettings = record(
  { label: Label, returnDelaysTenant: ReturnDelaysTenant, ...limits },
  "The tenant label, and the default limits of each tenant. Absent while tenants are turned off.",
);
const Limits = record(limits, "The limits that apply to the tenant. An absent limit is off.");
const Exception = record(limits, "The limits that replace the defaults for this tenant, if any.");

export const QueueConfigureTenantsParams = record({
  name: QueueName,
  label: Type.Optional(Label),
  ...limits,
  returnDelaysTenant: Type.Optional(ReturnDelaysTenant),
  off: Type.Optional(
    flag("Turn tenants off. Deletes all their limits and pauses, and keeps their items."),
  ),
});
export const QueueConfigureTenantsResult = record({
  tenantSettings: Type.Optional(TenantSettings),
});

export const QueueLimitTenantParams = record({
  name: QueueName,
  tenant: Tenant,
  ...limits,
  clear: Type.Optional(
    flag("Return the tenant to the default limits first. This does not resume the tenant."),
  ),
  paused: Type.Optional(flag("While the tenant is paused, its items cannot be claimed.")),
  by: Type.Optional(text("With `paused: true`, who is pausing the tenant.")),
  why: Type.Optional(remark("With `paused: true`, the reason for the pause.")),
});
export const QueueLimitTenantResult = record({
  limits: Limits,
  exception: Type.Optional(Exception),
  paused: flag("Whether the tenant is paused."),
});

const backlog = {
  ready: count("Items that are waiting for a worker, or for a limit."),
  blocked: count("Items that are waiting for an earlier item of their group or key."),
  delayed: count("Items whose delay has not passed yet."),
  claimed: count("Items that workers have claimed."),
  dead: count("Items that are no longer retried."),
  claimable: count("The ready items that the tenant's own limits allow to be claimed now."),
  waitingMs: Type.Optional(
    count("The longest current wait of a ready or blocked item, or of an item for its retries."),
  ),
};
const Outcomes = record(
  {
    succeeded: count("Claims whose items were completed."),
    failed: count("Claims that their workers reported as failed."),
    returned: count("Claims whose items were returned."),
    expired: count("Claims that exceeded `maxRunMs`."),
    crashed: count("Claims whose workers crashed or lost their leases."),
    last: Type.Union(
      [
        Type.Literal("succeeded"),
        Type.Literal("failed"),
        Type.Literal("returned"),
        Type.Literal("expired"),
        Type.Literal("crashed"),
      ],
      { description: "The outcome of the claim that ended last." },
    ),
    sinceMs: count("How long ago that claim ended."),
    error: Type.Optional(remark("The start of the error of the last failed claim.")),
  },
  "What became of the tenant's last claims, up to ten. Absent if this node does not know, such as after a restart.",
);
export const QueueTenantsParams = record({
  name: QueueName,
  tenant: Type.Optional(text("Only this tenant. It is listed even if it has no items.", 1)),
  after: Type.Optional(
    marked(
      "plain",
      text(
        "List in order of name, and start after this name. Pass an empty text for the first page.",
      ),
    ),
  ),
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, LIMITS.rangeRecords)),
  consistency: Type.Optional(Consistency),
});
export const QueueTenantsResult = record({
  tenantSettings: Type.Optional(TenantSettings),
  tenants: Type.Array(
    record({
      tenant: Tenant,
      ...backlog,
      heldBy: Type.Optional(
        Type.Union(
          [
            Type.Literal("paused"),
            Type.Literal("returned"),
            Type.Literal("rateLimit"),
            Type.Literal("maxClaimed"),
          ],
          {
            description:
              "The tenant's own limit that prevents claims now. `returned` is the delay of a returned item.",
          },
        ),
      ),
      heldForMs: Type.Optional(count("With `returned` or `rateLimit`, the time that remains.")),
      outcomes: Type.Optional(Outcomes),
      isFull: Type.Optional(flag("Present if the tenant has reached its `maxItems`.")),
      limits: Limits,
      exception: Type.Optional(Exception),
      pause: Type.Optional(
        record(
          {
            sinceMs: count("How long the tenant has been paused."),
            by: Type.Optional(text("Who paused the tenant.")),
            why: Type.Optional(remark("Why.")),
          },
          "Present while the tenant is paused.",
        ),
      ),
    }),
  ),
  shared: Type.Optional(
    record(
      backlog,
      "The items without a tenant, if there are any. They have no tenant label, or were pushed while tenants were turned off.",
    ),
  ),
  total: count("The number of matching tenants, including those that are not listed."),
  more: flag("Whether more results are available."),
});

export const QUEUE_TENANT_OPERATIONS = {
  "queue.tenants": {
    description:
      "Lists the tenants of a work queue with their backlog and limits, the longest wait first.",
    params: QueueTenantsParams,
    result: QueueTenantsResult,
    errors: [],
  },
  "queue.configuretenants": {
    description: "Turns the tenants of a work queue on or off, or changes their default limits.",
    params: QueueConfigureTenantsParams,
    result: QueueConfigureTenantsResult,
    errors: ["STATE_FULL"],
  },
  "queue.limittenant": {
    description: "Gives one tenant limits of its own, or pauses or resumes it.",
    params: QueueLimitTenantParams,
    result: QueueLimitTenantResult,
    errors: ["STATE_FULL"],
  },
} as const;
