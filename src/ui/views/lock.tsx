/** The lock view: holders and their keep-alives, waiters, previous holders and blocking locks. */
import type { Holder, WireForm, WireResultOf } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { may, mayRead } from "../access.js";
import { type Action, proposed } from "../actions/action.js";
import {
  askToYield,
  breakLock,
  configureLock,
  grantOf,
  mayBreak,
} from "../actions/lock-actions.js";
import { useRead } from "../live.js";
import {
  Age,
  Card,
  Command,
  Empty,
  Link,
  Owner,
  Rest,
  Shown,
  UserText,
  useElapsedMs,
} from "../parts.js";
import { go, type Place } from "../route.js";
import { commandText, countText, durationText, numberText, type Text } from "../words.js";
import { LockActivity } from "./activity.js";
import { Blocking } from "./blocking.js";
import { isSilent } from "./locks.js";
import { PastHolders } from "./past-holders.js";
import { RelatedKeys } from "./related-keys.js";
import { DeclareButton, Explained, Title } from "./title.js";

type Lock = WireResultOf<"lock.inspect">;
type Request = WireForm<Holder>;

export const PAGE = 100;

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
    "last keep-alive unknown"
  ) : (
    <span class={isSilent(of) ? "warn" : ""}>
      last keep-alive <Age ms={of.aliveMs} /> ago
    </span>
  );

/** A candidate has a value, and so may a key that a put or an append turned into a request. */
const ValueLink = ({ of, isElection }: { readonly of: Request; readonly isElection: boolean }) =>
  (isElection || of.cannotBeNotified === true) &&
  mayRead(of.key) && (
    <>
      {" "}
      <Link to={{ view: "key", name: of.key }} class="soft underlined">
        value
      </Link>
    </>
  );

interface HolderProps {
  readonly name: Text;
  readonly holder: Request;
  readonly next: Request | undefined;
  readonly isElection: boolean;
}

const HolderRow = ({ name, holder, next, isElection }: HolderProps) => (
  <div class="holder">
    <Ring holder={holder} />
    <div class="grow">
      <strong>
        <Owner owner={holder.owner} />
      </strong>
      <ValueLink of={holder} isElection={false} />
      <div class="soft">
        {isElection ? "leading" : "held"} for <Age ms={holder.sinceMs} />, <Sign of={holder} />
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
    {mayBreak(name) && typeof name === "string" && (
      <div class="buttons">
        {holder.cannotBeNotified !== true && (
          <Offer action={askToYield(grantOf(name, holder, next))} />
        )}
        <Offer action={breakLock(grantOf(name, holder, next))} isDangerous />
      </div>
    )}
  </div>
);

/** The node lists the former holder until the lock delay ends. */
const DelayRow = ({ holder: { owner, token, shutForMs = 0 } }: { readonly holder: Request }) => (
  <div class="holder">
    <div class="grow">
      <strong class="warn">In lock delay</strong>
      <div class="soft">
        The lease of <Owner owner={owner} /> (token {token}) has expired. The delay ends in{" "}
        <Rest ms={shutForMs} />.
      </div>
    </div>
  </div>
);

interface PagesProps {
  readonly lock: Lock;
  readonly list: "holders" | "waiters";
  readonly children: (requests: readonly Request[], skip: number) => ComponentChildren;
}

/** The first page comes from `lock`, so that it agrees with the rest of the view. */
function Pages({ lock, list, children }: PagesProps) {
  const [wanted, setSkip] = useState(0);
  const total = list === "holders" ? lock.holderCount : lock.waiterCount;
  const skip = wanted < total ? wanted : 0;
  const page = useRead("lock.inspect", { name: lock.name, limit: PAGE, ...(skip > 0 && { skip }) });
  if (skip === 0 && total <= lock[list].length) return <>{children(lock[list], 0)}</>;
  return (
    <Shown of={page}>
      {({ [list]: requests }) => (
        <>
          {children(requests, skip)}
          <div class="row pager">
            <span class="soft">
              {numberText(skip + 1)} to {numberText(skip + requests.length)} of {numberText(total)}
            </span>
            <span class="buttons">
              {skip > 0 && (
                <button type="button" onClick={() => setSkip(Math.max(0, skip - PAGE))}>
                  Back
                </button>
              )}
              {skip + requests.length < total && (
                <button type="button" onClick={() => setSkip(skip + requests.length)}>
                  Next
                </button>
              )}
            </span>
          </div>
        </>
      )}
    </Shown>
  );
}

interface CardProps {
  readonly lock: Lock;
  readonly isElection?: boolean;
}

export function Waiters({ lock, isElection = false }: CardProps) {
  const { waiterCount } = lock;
  const title = isElection
    ? countText(waiterCount, "candidate waiting", "candidates waiting")
    : `Queue: ${countText(waiterCount, "request waiting", "requests waiting")}`;
  return (
    <Card title={title}>
      {waiterCount > 0 && (
        <Pages lock={lock} list="waiters">
          {(waiters, skip) => (
            <table>
              <thead>
                <tr>
                  <th>{isElection ? "Candidate" : "Client"}</th>
                  <th>Keep-alive</th>
                  <th class="n">Wait time</th>
                </tr>
              </thead>
              <tbody>
                {waiters.map((one, at) => (
                  <tr key={String(one.key)}>
                    <td data-label="">
                      <span class="soft place">{skip + at + 1}</span> <Owner owner={one.owner} />
                      <ValueLink of={one} isElection={isElection} />
                    </td>
                    <td data-label="" class="soft">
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
        </Pages>
      )}
    </Card>
  );
}

export function Holders({ lock, isElection = false }: CardProps) {
  const { name, holderCount, waiters, rule } = lock;
  const kind = rule.kind === "semaphore" ? ` (${holderCount} of ${rule.permits ?? "?"})` : "";
  const single = isElection ? "Leader" : "Holder";
  return (
    <Card
      title={holderCount > 1 || kind !== "" ? `Holders${kind}` : single}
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
      {holderCount === 0 && (
        <Empty>{isElection ? "The election has no leader." : "The lock is not held."}</Empty>
      )}
      <Pages lock={lock} list="holders">
        {holders =>
          holders.map(holder =>
            holder.shutForMs !== undefined ? (
              <DelayRow key={String(holder.key)} holder={holder} />
            ) : (
              <HolderRow
                key={String(holder.key)}
                name={name}
                holder={holder}
                isElection={isElection}
                next={waiters[0]}
              />
            ),
          )
        }
      </Pages>
    </Card>
  );
}

function LockBody({ lock }: { readonly lock: Lock }) {
  const keys = <RelatedKeys {...lock.relatedKeys} />;
  return (
    <>
      {lock.holderCount === 0 && keys}
      <Holders lock={lock} />
      <Waiters lock={lock} />
      {lock.holderCount > 0 && keys}
      <LockActivity name={lock.name} />
      <PastHolders lock={lock} />
    </>
  );
}

/** Users and links cannot always know that a name belongs to an election or only to keys. */
function properPlace({ name, uses, relatedKeys }: WireResultOf<"diagnosis.explain">): Place | null {
  if (uses.some(({ kind }) => kind === "election")) return { view: "election", name };
  const key = relatedKeys?.exact?.key ?? relatedKeys?.sequenced?.name;
  const isLock = uses.some(({ kind }) => kind === "lock");
  return key === undefined || isLock ? null : { view: "key", name: key };
}

export function LockView({ name }: { readonly name: Text }) {
  const lock = useRead("lock.inspect", { name, limit: PAGE });
  const { result, atMs } = useRead("diagnosis.explain", { name });
  // A result that was kept from an earlier visit may be out of date.
  const [openedMs] = useState(() => performance.now());
  const proper = result !== null && atMs >= openedMs ? properPlace(result) : null;
  useEffect(() => {
    if (proper !== null) go(proper, true);
  });
  if (proper !== null) return null;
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
