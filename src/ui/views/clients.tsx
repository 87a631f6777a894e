/** Lists the clients, and shows what each client holds and what it is waiting for. */

import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { isInNamespace } from "../namespace.js";
import { Age, Empty, Named, Owner, Shown } from "../parts.js";
import { ListHead, More } from "./list.js";

type Tie = WireResultOf<"client.list">["clients"][number]["holds"][number];
const MAX_TIES = 5;
const NONE = isInNamespace
  ? "No client holds or waits for anything in this namespace."
  : "No client has a lease.";

const Ties = ({ ties }: { readonly ties: readonly Tie[] }) => (
  <>
    {ties.length === 0 && <span class="soft">–</span>}
    {ties.slice(0, MAX_TIES).map(({ kind, name, sinceMs }) => (
      <div key={`${kind} ${String(name)}`}>
        <Named kind={kind} name={name} />
        {sinceMs !== undefined && (
          <span class="soft">
            {" "}
            <Age ms={sinceMs} />
          </span>
        )}
      </div>
    ))}
    {ties.length > MAX_TIES && <span class="soft">and {ties.length - MAX_TIES} more</span>}
  </>
);

export function ClientsView({ search }: { readonly search: string }) {
  const wanted = search === "" ? {} : { search };
  const reading = useRead("client.list", { limit: 100, ...wanted });
  return (
    <>
      <ListHead view="clients" title="Clients" search={search} filter="Filter by owner" />
      <div class="card">
        <Shown of={reading}>
          {({ clients, more }) =>
            clients.length === 0 ? (
              <Empty>{search === "" ? NONE : "No matching clients."}</Empty>
            ) : (
              <>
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
                <More more={more} />
              </>
            )
          }
        </Shown>
      </div>
    </>
  );
}
