/** The list of partition sets. */

import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Empty, Named, Shown } from "../parts.js";
import { numberText, shown } from "../words.js";
import { ListHead, More } from "./list.js";

const COLUMNS = [
  ["count", "Partitions"],
  ["workers", "Workers"],
  ["moving", "Moving"],
  ["unowned", "No owner"],
] as const;

export const SetTable = ({ sets }: Pick<WireResultOf<"partition.list">, "sets">) => (
  <table>
    <thead>
      <tr>
        <th>Set</th>
        {COLUMNS.map(([field, label]) => (
          <th key={field} class="n">
            {label}
          </th>
        ))}
      </tr>
    </thead>
    <tbody>
      {sets.map(set => (
        <tr key={shown(set.name)}>
          <td data-label="">
            <Named kind="partitions" name={set.name} />
          </td>
          {COLUMNS.map(([field, label]) => (
            <td
              key={field}
              class={field === "unowned" && set.unowned > 0 ? "n bad" : "n"}
              data-label={label}
            >
              {numberText(set[field])}
            </td>
          ))}
        </tr>
      ))}
    </tbody>
  </table>
);

export function SetsView({ search }: { readonly search: string }) {
  const reading = useRead("partition.list", {
    limit: 200,
    onlyVisible: true,
    ...(search === "" ? {} : { prefix: search }),
  });
  return (
    <>
      <ListHead view="sets" title="Partitions" search={search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ sets, more }) =>
            sets.length === 0 ? (
              <Empty>
                {search === "" ? `There are no partition sets${HERE}.` : "No matching sets."}
              </Empty>
            ) : (
              <>
                <SetTable sets={sets} />
                <More more={more} />
              </>
            )
          }
        </Shown>
      </div>
    </>
  );
}
