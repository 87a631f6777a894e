/** The list of partition sets. */

import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { Empty, Named, Shown } from "../parts.js";
import type { ListPlace } from "../route.js";
import { numberText, shown } from "../words.js";
import { emptyText, ListHead, NamePager, rangeOf } from "./list.js";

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

export function SetsView(at: ListPlace) {
  const reading = useRead("partition.list", { limit: 200, onlyVisible: true, ...rangeOf(at) });
  return (
    <>
      <ListHead view="sets" title="Partitions" search={at.search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ sets, more, next }) => (
            <>
              {sets.length > 0 && <SetTable sets={sets} />}
              {sets.length === 0 && !more && <Empty>{emptyText(at, "partition sets")}</Empty>}
              <NamePager at={at} next={more ? (next ?? sets.at(-1)?.name) : undefined} />
            </>
          )}
        </Shown>
      </div>
    </>
  );
}
