/** The tenants of a queue: their default limits, the longest waits and a search by name. */

import { useState } from "preact/hooks";
import { ActionButton } from "../actions/dialog.js";
import { mayConfigure } from "../actions/queue-actions.js";
import { configureTenants } from "../actions/tenant-actions.js";
import { hf } from "../connection.js";
import { Card, Empty, Shown } from "../parts.js";
import { go } from "../route.js";
import { useRepeated } from "../slow-read.js";
import { limitTexts, type Tenant, type TenantListing } from "../tenant-text.js";
import { countText } from "../words.js";
import { ShowMore } from "./list.js";
import { TenantTable } from "./tenant-table.js";

const FEW = 10;
const MANY = 200;

type Settings = TenantListing["tenantSettings"];

export const Defaults = ({ settings }: { readonly settings: Settings }) =>
  settings === undefined ? (
    <p class="warn">
      Tenants are turned off. Their remaining items still take turns, without limits.
    </p>
  ) : (
    <p class="soft">
      The label <code>{settings.label}</code> names the tenant. Default limits:{" "}
      {limitTexts(settings)
        .map(([text]) => text)
        .join(", ") || "none"}
      .{settings.returnDelaysTenant && " An item returned with a delay makes its tenant wait."}
    </p>
  );

/** The node lists any name that is requested exactly, even if it stores nothing about the name. */
const isKnown = ({ ready, blocked, delayed, claimed, dead, exception, pause }: Tenant): boolean =>
  ready + blocked + delayed + claimed + dead > 0 || (exception ?? pause) !== undefined;

/** Lists the tenants whose names begin with `prefix`, or without a prefix the longest waits. */
async function listTenants(name: string, prefix: string, limit: number, signal: AbortSignal) {
  const list = (filter: { tenant?: string; after?: string }) =>
    hf().call("queue.tenants", { name, limit, ...filter, consistency: "serializable" }, { signal });
  if (prefix === "") return { ...(await list({})), isSearch: false };
  const [exact, later] = await Promise.all([list({ tenant: prefix }), list({ after: prefix })]);
  const longer = later.tenants.filter(({ tenant }) => tenant.startsWith(prefix));
  return {
    tenants: [...exact.tenants.filter(isKnown), ...longer],
    shared: undefined,
    total: later.total,
    more: later.more && longer.length === later.tenants.length,
    isSearch: true,
  };
}

export function Tenants({
  name,
  settings,
}: {
  readonly name: string;
  readonly settings: Settings;
}) {
  const [limit, setLimit] = useState(FEW);
  const [prefix, setPrefix] = useState("");
  const reading = useRepeated([prefix, limit], signal => listTenants(name, prefix, limit, signal));
  const tools = (
    <div class="buttons">
      <input
        type="search"
        aria-label="Find a tenant by prefix"
        placeholder="Find a tenant by prefix"
        maxLength={256}
        onInput={event => setPrefix(event.currentTarget.value)}
        onKeyDown={({ key, currentTarget: { value: tenant } }) => {
          if (key === "Enter" && tenant !== "") go({ view: "queue", name, tenant });
        }}
      />
      {settings !== undefined && mayConfigure(name) && (
        <ActionButton label="Default limits…" action={configureTenants(name, settings)} />
      )}
    </div>
  );
  return (
    <Card title={`Tenants, ${prefix === "" ? "longest wait first" : "by name"}`} aside={tools}>
      <Defaults settings={settings} />
      <Shown of={reading}>
        {({ tenants, shared, total, more, isSearch }) => (
          <>
            {tenants.length > 0 || shared !== undefined ? (
              <TenantTable name={name} tenants={tenants} shared={shared} />
            ) : (
              <Empty>
                {isSearch
                  ? "No matching tenants. Press Enter to open this name anyway."
                  : "No tenant has items or limits of its own."}
              </Empty>
            )}
            {more && (
              <ShowMore
                shown={tenants.length}
                total={countText(total, "tenant")}
                onMore={limit === FEW ? () => setLimit(MANY) : null}
              />
            )}
          </>
        )}
      </Shown>
    </Card>
  );
}
