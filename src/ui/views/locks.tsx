/** Lists the locks, starting with the lock that has the longest wait. */

import type { Holder, WireForm, WireParamsOf, WireResultOf } from "holdfast-protocol";
import { type Reading, useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Age, Empty, Named, Owner, Shown } from "../parts.js";
import { countText, numberText } from "../words.js";
import { ListHead, Pager } from "./list.js";

type Locks = WireResultOf<"lock.list">;
type Lock = Locks["locks"][number];
const PAGE = 50;

/** Returns whether the last keep-alive is at least half a TTL old. */
export const isSilent = ({ aliveMs = 0, ttlMs }: WireForm<Holder>): boolean =>
  ttlMs !== undefined && aliveMs >= ttlMs / 2;

const isDelayed = (holder: WireForm<Holder> | undefined): boolean =>
  holder?.shutForMs !== undefined;

const LongestWait = ({ waitingMs }: { readonly waitingMs: number | undefined }) => (
  <td class={waitingMs === undefined ? "n void" : "n"} data-label="Longest wait">
    {waitingMs === undefined ? <span class="soft">–</span> : <Age ms={waitingMs} />}
  </td>
);

const LockRow = ({ name, holders: [holder], holderCount, waiterCount, waitingMs }: Lock) => (
  <tr>
    <td data-label="">
      <Named kind="lock" name={name} />
    </td>
    <td data-label="Held by">
      {holder === undefined || (isDelayed(holder) && holderCount === 1) ? (
        <span class="soft">nobody</span>
      ) : (
        <Owner owner={holder.owner} />
      )}
      {isDelayed(holder) && <span class="warn"> (in lock delay)</span>}
      {holderCount > 1 && <span class="soft"> and {numberText(holderCount - 1)} more</span>}
      {holder !== undefined && isSilent(holder) && <span class="warn"> keep-alive overdue</span>}
    </td>
    <td class="n" data-label="Held for">
      {holder === undefined || isDelayed(holder) ? "–" : <Age ms={holder.sinceMs} />}
    </td>
    <td class={waiterCount === 0 ? "n void" : "n"} data-label="Waiting">
      {waiterCount === 0 ? <span class="soft">–</span> : numberText(waiterCount)}
    </td>
    <LongestWait waitingMs={waitingMs} />
  </tr>
);

interface SetProps {
  readonly set: NonNullable<Lock["set"]>;
  readonly waitingMs: number | undefined;
}

const SetRow = ({ set: { name, lockCount, awaitedCount }, waitingMs }: SetProps) => (
  <tr>
    <td data-label="">
      <Named kind="partitions" name={name} />
    </td>
    <td data-label="" class="soft" colSpan={2}>
      {countText(lockCount, "lock")} of a partition set
    </td>
    <td class={awaitedCount === 0 ? "n void" : "n"} data-label="Waiting">
      {awaitedCount === 0 ? <span class="soft">–</span> : `for ${countText(awaitedCount, "lock")}`}
    </td>
    <LongestWait waitingMs={waitingMs} />
  </tr>
);

/** Reads the locks by longest wait, with one entry for each partition set and no elections. */
export const useLocks = (params: WireParamsOf<"lock.list">): Reading<"lock.list"> =>
  useRead("lock.list", { ...params, orderBy: "wait", foldSets: true, omitElections: true });

export const LockTable = ({ locks }: { readonly locks: Locks["locks"] }) => (
  <table>
    <thead>
      <tr>
        <th>Lock</th>
        <th>Held by</th>
        <th class="n">Held for</th>
        <th class="n">Waiting</th>
        <th class="n">Longest wait</th>
      </tr>
    </thead>
    <tbody>
      {locks.map(lock =>
        lock.set === undefined ? (
          <LockRow key={String(lock.name)} {...lock} />
        ) : (
          <SetRow key={`set ${lock.set.name}`} set={lock.set} waitingMs={lock.waitingMs} />
        ),
      )}
    </tbody>
  </table>
);

export function LocksView({ search, skip }: { readonly search: string; readonly skip: number }) {
  const wanted = search === "" ? {} : { search };
  const reading = useLocks({ limit: PAGE, skip, ...wanted });
  return (
    <>
      <ListHead
        view="locks"
        title="Locks"
        search={search}
        hint="Sorted by longest wait, without elections"
      />
      <div class="card">
        <Shown of={reading}>
          {({ locks, more, total }) =>
            locks.length === 0 && skip === 0 ? (
              <Empty>{search === "" ? `No lock is held${HERE}.` : "No matching locks."}</Empty>
            ) : (
              <>
                <LockTable locks={locks} />
                <Pager
                  view="locks"
                  search={search}
                  skip={skip}
                  more={more}
                  total={total}
                  size={PAGE}
                  shown={locks.length}
                />
              </>
            )
          }
        </Shown>
      </div>
    </>
  );
}
