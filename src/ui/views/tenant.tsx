/** The view of one tenant of a queue: its limits, its items and the actions on them. */
import { ActionButton } from "../actions/dialog.js";
import { mayConfigure, mayWork } from "../actions/queue-actions.js";
import {
  clearLimits,
  deleteTenant,
  limitTenant,
  pauseTenant,
  resumeTenant,
} from "../actions/tenant-actions.js";
import { Card, Command, Empty, Named, Shown, UserText } from "../parts.js";
import { useSlowRead } from "../slow-read.js";
import { type Tenant, type TenantListing, tenantCommand } from "../tenant-text.js";
import { asText, type Text } from "../words.js";
import { Items } from "./items.js";
import { TenantTable } from "./tenant-table.js";
import { Defaults } from "./tenants.js";

interface Props {
  readonly name: string;
  readonly found: Tenant;
  readonly listing: TenantListing;
}

function Buttons({ name, found, listing }: Props) {
  const { tenant, exception, pause } = found;
  return (
    <div class="buttons">
      {listing.tenantSettings !== undefined && mayConfigure(name) && (
        <>
          {pause === undefined ? (
            <ActionButton label="Pause…" action={pauseTenant(name, tenant)} />
          ) : (
            <ActionButton label="Resume…" action={resumeTenant(name, tenant)} />
          )}
          <ActionButton label="Limits…" action={limitTenant(name, found)} />
          {exception !== undefined && (
            <ActionButton label="Clear limits…" action={clearLimits(name, tenant)} />
          )}
        </>
      )}
      {mayWork(name) && (
        <ActionButton label="Delete the tenant's items…" action={deleteTenant(name, found)} />
      )}
    </div>
  );
}

function Commands({ name, found: { tenant, exception, pause }, listing }: Props) {
  const command = (verb: string, rest?: string) => (
    <Command text={tenantCommand(verb, name, tenant, rest)} />
  );
  const isOn = listing.tenantSettings !== undefined;
  if (tenantCommand("items", name, tenant) === null) return null;
  return (
    <Card title="On the command line">
      {command("tenants")}
      {isOn && command("tenants", " --max-claimed N --rate COUNT/WINDOW --max-items N")}
      {isOn && command("tenants", pause === undefined ? " --pause --reason TEXT" : " --resume")}
      {exception !== undefined && command("tenants", " --clear")}
      {command("items")}
      {command("requeue")}
      {command("purge", " --all")}
    </Card>
  );
}

function TenantBody(props: Props) {
  const { name, found, listing } = props;
  const { shared, tenantSettings } = listing;
  const filter = { name, tenant: found.tenant };
  // Items from before tenants were turned on match by label, but count as items without a tenant.
  const mayHave = (state: "dead" | "delayed") => found[state] + (shared?.[state] ?? 0) > 0;
  return (
    <>
      <div class="card">
        <TenantTable name={name} tenants={[found]} />
        <Defaults settings={tenantSettings} />
        {shared !== undefined && (
          <p class="soft">
            These counts and limits exclude items that were pushed while tenants were off. The lists
            below include such items.
          </p>
        )}
      </div>
      {mayHave("dead") && <Items title="Dead items" {...filter} state="dead" count={found.dead} />}
      {mayHave("delayed") && (
        <Items title="Delayed items" {...filter} state="delayed" count={found.delayed} />
      )}
      <Items title="All items" {...filter} />
      <Commands {...props} />
    </>
  );
}

export function TenantView({ queue, tenant }: { readonly queue: Text; readonly tenant: string }) {
  const name = asText(queue);
  const reading = useSlowRead("queue.tenants", { name, tenant });
  const listing = reading.result;
  const found = listing?.tenants[0];
  const props = listing && found && { name, found, listing };
  return (
    <>
      <div class="row head">
        <div class="grow">
          <p class="soft">
            Tenant of the queue <Named kind="queue" name={name} />
          </p>
          <h1 class="name">
            <UserText text={tenant} />
          </h1>
        </div>
        {props && <Buttons {...props} />}
      </div>
      <Shown of={reading}>
        {() => (props ? <TenantBody {...props} /> : <Empty>The queue has no tenants.</Empty>)}
      </Shown>
    </>
  );
}
