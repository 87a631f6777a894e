/** The lock view: holders and their keep-alives, waiters, previous holders and blocking locks. */
import type { Holder, WireForm, WireResultOf } from "holdfast-protocol";
import { may } from "../access.js";
import { type Action, proposed } from "../actions/action.js";
import {
  askToYield,
  breakLock,
  configureLock,
  grantOf,
  mayBreak,
} from "../actions/lock-actions.js";
import { useRead } from "../live.js";
import { Age, Card, Command, Empty, Owner, Rest, Shown, UserText, useElapsedMs } from "../parts.js";
import { commandText, countText, durationText, type Text } from "../words.js";
import { LockActivity } from "./activity.js";
import { Blocking } from "./blocking.js";
import { isSilent } from "./locks.js";
import { PastHolders } from "./past-holders.js";
import { RelatedKeys } from "./related-keys.js";
import { DeclareButton, Explained, Title } from "./title.js";

type Lock = WireResultOf<"lock.inspect">;
type Request = WireForm<Holder>;

const MAX_SHOWN = 100;

const Offer = ({ action, isDangerous }: { readonly action: Action; isDangerous?: boolean }) => (
  <button
    type="button"
    class={isDangerous === true ? "danger" : ""}
    onClick={() => {
      proposed.value = action;
    }}
  >
    {isDangerous === true ? "Break…" : "Ask to yield…"}
  </button>
);

/** Draws the remaining lease time as a ring. */
function Ring({ holder: { ttlMs, remainingMs } }: { readonly holder: Request }) {
  const elapsedMs = useElapsedMs();
  if (ttlMs === undefined || remainingMs === undefined) return null;
  const restMs = Math.max(0, remainingMs - elapsedMs);
  const label = `Lease expires in ${durationText(restMs)}`;
  return (
    <svg class="ring" viewBox="0 0 36 36" role="img" aria-label={label}>
      <title>{label}</title>
      <circle cx="18" cy="18" r="15.9" />
      <circle
        class="left"
        cx="18"
        cy="18"
        r="15.9"
        stroke-dasharray={`${(restMs / ttlMs) * 100} 100`}
      />
    </svg>
  );
}

const Sign = ({ of }: { readonly of: Request }) =>
  of.aliveMs === undefined ? (
    <>no keep-alive yet</>
  ) : (
    <span class={isSilent(of) ? "warn" : ""}>
      last keep-alive <Age ms={of.aliveMs} /> ago
    </span>
  );

interface HolderProps {
  readonly name: Text;
  readonly holder: Request;
  readonly next: Request | undefined;
}

const HolderRow = ({ name, holder, next }: HolderProps) => (
  <div class="holder">
    <Ring holder={holder} />
    <div class="grow">
      <strong>
        <Owner owner={holder.owner} />
      </strong>
      <div class="soft">
        held for <Age ms={holder.sinceMs} />, <Sign of={holder} />
        {holder.remainingMs !== undefined && (
          <>
            , lease expires in <Rest ms={holder.remainingMs} />
          </>
        )}
        , token {holder.token}
      </div>
      {holder.progress !== undefined && (
        <p>
          <UserText text={holder.progress} />
          {holder.progressMs !== undefined && (
            <span class="soft">
              {" "}
              for <Age ms={holder.progressMs} />
            </span>
          )}
        </p>
      )}
      {holder.cannotBeNotified === true && (
        <p class="soft">This etcd client cannot be notified of a yield request or a break.</p>
      )}
      {holder.shutForMs !== undefined && (
        <p class="warn">
          The lease has expired. The lock delay ends in <Rest ms={holder.shutForMs} />.
        </p>
      )}
      {holder.asked !== undefined && (
        <p class="warn">
          Release requested by <Owner owner={holder.asked.by} />
          {holder.asked.why !== undefined && (
            <>
              : <UserText text={holder.asked.why} />
            </>
          )}
          {holder.asked.breaks === true && (
            <>
              . The lock will be broken in <Rest ms={holder.asked.graceMs} />.
            </>
          )}
        </p>
      )}
    </div>
    {mayBreak(name) && holder.shutForMs === undefined && typeof name === "string" && (
      <div class="buttons">
        {holder.cannotBeNotified !== true && (
          <Offer action={askToYield(grantOf(name, holder, next))} />
        )}
        <Offer action={breakLock(grantOf(name, holder, next))} isDangerous />
      </div>
    )}
  </div>
);

const Waiting = ({ waiters, waiterCount }: Lock) => (
  <Card title={`Queue: ${countText(waiterCount, "request waiting", "requests waiting")}`}>
    {waiters.length > 0 && (
      <table>
        <thead>
          <tr>
            <th>Client</th>
            <th>Keep-alive</th>
            <th class="n">Wait time</th>
          </tr>
        </thead>
        <tbody>
          {waiters.map((one, at) => (
            <tr key={String(one.key)}>
              <td data-label="">
                <span class="soft place">{at + 1}</span> <Owner owner={one.owner} />
              </td>
              <td data-label="Keep-alive" class="soft">
                <Sign of={one} />
              </td>
              <td class="n" data-label="Wait time">
                <Age ms={one.sinceMs} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    )}
  </Card>
);

const LockBody = ({ lock }: { readonly lock: Lock }) => {
  const { name, holders, holderCount, waiters, rule } = lock;
  const kind = rule.kind === "semaphore" ? ` (${holderCount} of ${rule.permits ?? "?"})` : "";
  const keys = <RelatedKeys {...lock.relatedKeys} />;
  return (
    <>
      {holderCount === 0 && keys}
      <Card
        title={holderCount > 1 || kind !== "" ? `Holders${kind}` : "Holder"}
        aside={
          may(["configure"], name) && (
            <button
              type="button"
              class="quiet"
              onClick={() => {
                proposed.value = configureLock(name, rule);
              }}
            >
              Settings…
            </button>
          )
        }
      >
        {holders.length === 0 && <Empty>The lock is not held.</Empty>}
        {holders.map(holder => (
          <HolderRow key={String(holder.key)} name={name} holder={holder} next={waiters[0]} />
        ))}
      </Card>
      <Waiting {...lock} />
      {holderCount > 0 && keys}
      <LockActivity name={name} />
      <PastHolders lock={lock} />
    </>
  );
};

export function LockView({ name }: { readonly name: Text }) {
  const lock = useRead("lock.inspect", { name, limit: MAX_SHOWN });
  return (
    <>
      <Title kind="Lock" list="locks" name={name}>
        <DeclareButton kind="lock" name={name} />
      </Title>
      <Explained name={name} />
      <Shown of={lock}>{found => <LockBody lock={found} />}</Shown>
      <Blocking name={name} />
      <Card title="On the command line">
        <Command text={commandText("why", name)} />
        <Command text={commandText("who", name)} />
        <Command text={commandText("yield", name)} />
      </Card>
    </>
  );
}
