/** The elections and their leaders. Each election links to the lock view. */

import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Age, Empty, Named, Owner, Shown } from "../parts.js";
import { numberText } from "../words.js";
import { ListHead, More } from "./list.js";

type Elections = WireResultOf<"election.list">["elections"];

export const ElectionTable = ({ elections }: { readonly elections: Elections }) => (
  <table>
    <thead>
      <tr>
        <th>Election</th>
        <th>Leader</th>
        <th class="n">Leading for</th>
        <th class="n">Candidates</th>
      </tr>
    </thead>
    <tbody>
      {elections.map(({ name, owner, sinceMs, candidateCount }) => (
        <tr key={String(name)}>
          <td data-label="">
            <Named kind="election" name={name} />
          </td>
          <td data-label="Leader">
            {sinceMs === undefined ? <span class="warn">nobody</span> : <Owner owner={owner} />}
          </td>
          <td class="n" data-label="Leading for">
            {sinceMs === undefined ? "–" : <Age ms={sinceMs} />}
          </td>
          <td class="n" data-label="Candidates">
            {numberText(candidateCount)}
          </td>
        </tr>
      ))}
    </tbody>
  </table>
);

export function ElectionsView({ search }: { readonly search: string }) {
  const prefix = search === "" ? {} : { prefix: search };
  const reading = useRead("election.list", { limit: 200, ...prefix });
  return (
    <>
      <ListHead view="elections" title="Elections" search={search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ elections, more }) =>
            elections.length === 0 ? (
              <Empty>
                {search === "" ? `There are no elections${HERE}.` : "No matching elections."}
              </Empty>
            ) : (
              <>
                <ElectionTable elections={elections} />
                <More more={more} />
              </>
            )
          }
        </Shown>
      </div>
    </>
  );
}
