/** Lists the clients, and shows what each client holds and what it is waiting for. */

import type { WireResultOf } from "holdfast-protocol";
import { useState } from "preact/hooks";
import { useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Age, Empty, Link, Named, Owner, Shown } from "../parts.js";
import { type ListPlace, listOf } from "../route.js";
import { emptyText, ListHead, NamePager } from "./list.js";

type Tie = WireResultOf<"client.list">["clients"][number]["holds"][number];
const FEW_TIES = 5;
/** The node lists at most this many locks and items of a client. */
const MAX_TIES = 100;

function Ties({ ties }: { readonly ties: readonly Tie[] }) {
  const [showsAll, setShowsAll] = useState(false);
  return (
    <>
      {ties.length === 0 && <span class="soft">–</span>}
      {(showsAll ? ties : ties.slice(0, FEW_TIES)).map(({ kind, name, sinceMs }, at) => (
        <div key={at}>
          <Named kind={kind} name={name} />
          {sinceMs !== undefined && (
            <span class="soft">
              {" "}
              <Age ms={sinceMs} />
            </span>
          )}
        </div>
      ))}
      {!showsAll && ties.length > FEW_TIES && (
        <button type="button" class="quiet" onClick={() => setShowsAll(true)}>
          Show {ties.length - FEW_TIES} more
        </button>
      )}
    </>
  );
}

const NoClients = () => (
  <Empty>
    No client holds or waits for a lock or an item{HERE}. Other leases are shown with their{" "}
    <Link to={listOf("keys")} class="underlined">
      keys
    </Link>
    .
  </Empty>
);

export function ClientsView(at: ListPlace) {
  const { search, after } = at;
  const wanted = { ...(search === "" ? {} : { search }), ...(after ? { after } : {}) };
  const reading = useRead("client.list", { limit: 100, ...wanted });
  return (
    <>
      <ListHead view="clients" title="Clients" search={search} filter="Filter by owner" />
      <div class="card">
        <Shown of={reading}>
          {({ clients, more, next }) => (
            <>
              {clients.length === 0 &&
                !more &&
                (search === "" && !after ? (
                  <NoClients />
                ) : (
                  <Empty>{emptyText(at, "clients")}</Empty>
                ))}
              {clients.length > 0 && (
                <table>
                  <thead>
                    <tr>
                      <th>Client</th>
                      <th>Holds</th>
                      <th>Waits for</th>
                      <th class="n">Last keep-alive</th>
                    </tr>
                  </thead>
                  <tbody>
                    {clients.map(({ lease, owner, holds, waits, aliveMs, ttlMs }) => (
                      <tr key={lease}>
                        <td data-label="">
                          <Owner owner={owner} />
                          <div class="soft">
                            <code>{lease}</code>
                          </div>
                          {holds.length + waits.length >= MAX_TIES && (
                            <div class="soft">
                              Only the first {MAX_TIES} entries are listed.{" "}
                              <code>holdfast lease show {lease}</code> lists the lease's keys.
                            </div>
                          )}
                        </td>
                        <td data-label="Holds">
                          <Ties ties={holds} />
                        </td>
                        <td data-label="Waits for">
                          <Ties ties={waits} />
                        </td>
                        <td
                          class={(aliveMs ?? 0) >= ttlMs / 2 ? "n warn" : "n"}
                          data-label="Last keep-alive"
                        >
                          {aliveMs === undefined ? "unknown" : <Age ms={aliveMs} />}
                        </td>
                      </tr>
                    ))}
                  </tbody>
                </table>
              )}
              <NamePager at={at} next={next} />
            </>
          )}
        </Shown>
      </div>
    </>
  );
}
