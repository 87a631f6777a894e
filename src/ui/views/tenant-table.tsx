/** The table of tenants, with each tenant's backlog and the limit that holds it back. */
import { Age, Link, Rest, UserText } from "../parts.js";
import { limitTexts, type Tenant, type TenantListing } from "../tenant-text.js";
import { numberText } from "../words.js";

type Backlog = NonNullable<TenantListing["shared"]>;

const HOLDS: Readonly<Record<NonNullable<Tenant["heldBy"]>, string>> = {
  paused: "paused",
  returned: "a returned item",
  rateLimit: "rate limit",
  maxClaimed: "concurrency limit",
};

const OUTCOMES = ["succeeded", "failed", "returned", "expired", "crashed"] as const;

const LastClaims = ({ of }: { readonly of: Tenant["outcomes"] }) => (
  <td data-label="Last claims" class={of ? "words" : "words void"}>
    {of &&
      OUTCOMES.filter(one => of[one] > 0).map(one => (
        <div key={one} class={one === "succeeded" ? "soft" : "warn"}>
          {of[one]} {one}
          {one === "failed" && of.error !== undefined && (
            <span class="soft">
              : <UserText text={of.error} />
            </span>
          )}
        </div>
      ))}
  </td>
);

const HeldBy = ({ tenant: { heldBy, heldForMs, pause, isFull } }: { readonly tenant: Tenant }) => (
  <td data-label="Held back by" class={heldBy || isFull ? "words" : "words void"}>
    {heldBy !== undefined && (
      <span class="warn">
        {HOLDS[heldBy]}
        {heldForMs !== undefined && (
          <>
            , <Rest ms={heldForMs} /> left
          </>
        )}
      </span>
    )}
    {pause !== undefined && (
      <div class="soft">
        <Age ms={pause.sinceMs} /> ago by <UserText text={pause.by ?? "an operator"} />
        {pause.why !== undefined && (
          <>
            : <UserText text={pause.why} />
          </>
        )}
      </div>
    )}
    {isFull && <div class="bad">full, rejects pushes</div>}
  </td>
);

const Counts = ({ of }: { readonly of: Backlog }) => (
  <>
    <td class="n" data-label="Backlog">
      {numberText(of.ready + of.blocked + of.delayed + of.claimed)}
    </td>
    <td class="n" data-label="Claimable">
      {numberText(of.claimable)}
    </td>
    <td class="n" data-label="In progress">
      {numberText(of.claimed)}
    </td>
    <td class={of.dead > 0 ? "n bad" : "n void"} data-label="Dead">
      {numberText(of.dead)}
    </td>
    <td class={of.waitingMs === undefined ? "n void" : "n"} data-label="Oldest wait">
      {of.waitingMs === undefined ? "–" : <Age ms={of.waitingMs} />}
    </td>
  </>
);

function TenantRow({ name, tenant }: { readonly name: string; readonly tenant: Tenant }) {
  const limits = limitTexts(tenant.limits, tenant.exception);
  return (
    <tr>
      <td data-label="" class="words">
        <Link to={{ view: "queue", name, tenant: tenant.tenant }} class="name">
          <UserText text={tenant.tenant} />
        </Link>
      </td>
      <HeldBy tenant={tenant} />
      <LastClaims of={tenant.outcomes} />
      <Counts of={tenant} />
      <td data-label="Limits" class="limits soft">
        {limits.length === 0 && "none"}
        {limits.map(([text, isException]) => (
          <div key={text}>{isException ? <strong>{text} (exception)</strong> : text}</div>
        ))}
      </td>
    </tr>
  );
}

interface Props {
  readonly name: string;
  readonly tenants: readonly Tenant[];
  readonly shared?: Backlog | undefined;
}

export const TenantTable = ({ name, tenants, shared }: Props) => (
  <div class="tenants">
    <table>
      <thead>
        <tr>
          <th>Tenant</th>
          <th>Held back by</th>
          <th>Last claims</th>
          <th class="n">Backlog</th>
          <th class="n">Claimable</th>
          <th class="n">In progress</th>
          <th class="n">Dead</th>
          <th class="n">Oldest wait</th>
          <th class="limits">Limits</th>
        </tr>
      </thead>
      <tbody>
        {tenants.map(tenant => (
          <TenantRow key={tenant.tenant} name={name} tenant={tenant} />
        ))}
        {shared !== undefined && (
          // This row has no link and spans three columns, which no tenant's name can imitate.
          <tr class="shared">
            <td data-label="" colSpan={3}>
              <em>Items without a tenant</em>
              <div class="soft">Unlabelled, or pushed while tenants were off</div>
            </td>
            <Counts of={shared} />
            <td data-label="Limits" class="limits soft">
              none
            </td>
          </tr>
        )}
      </tbody>
    </table>
  </div>
);
