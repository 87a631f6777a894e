/** The elections and their leaders. */

import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { Age, Empty, Named, Owner, Shown } from "../parts.js";
import type { ListPlace } from "../route.js";
import { numberText, plainText, type Text } from "../words.js";
import { emptyText, ListHead, NamePager, rangeOf } from "./list.js";

type Elections = WireResultOf<"election.list">["elections"];

const MAX_LETTERS = 60;
const beginningOf = (value: Text): string =>
  plainText(value.slice(0, MAX_LETTERS)) + (value.length > MAX_LETTERS ? "…" : "");

export const ElectionTable = ({ elections }: { readonly elections: Elections }) => (
  <table>
    <thead>
      <tr>
        <th>Election</th>
        <th>Leader</th>
        <th>Value</th>
        <th class="n">Leading for</th>
        <th class="n">Candidates</th>
      </tr>
    </thead>
    <tbody>
      {elections.map(({ name, owner, value = "", sinceMs, candidateCount }) => (
        <tr key={String(name)}>
          <td data-label="">
            <Named kind="election" name={name} />
          </td>
          <td data-label="Leader">
            {sinceMs === undefined ? <span class="warn">nobody</span> : <Owner owner={owner} />}
          </td>
          <td class={value.length === 0 ? "void" : ""} data-label="Value">
            <code>
              <bdi>{beginningOf(value)}</bdi>
            </code>
          </td>
          <td class="n" data-label="Leading for">
            {sinceMs === undefined ? "–" : <Age ms={sinceMs} />}
          </td>
          <td class="n" data-label="Candidates">
            {numberText(candidateCount + (sinceMs === undefined ? 0 : 1))}
          </td>
        </tr>
      ))}
    </tbody>
  </table>
);

export function ElectionsView(at: ListPlace) {
  const reading = useRead("election.list", { limit: 200, ...rangeOf(at) });
  return (
    <>
      <ListHead view="elections" title="Elections" search={at.search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ elections, more }) => (
            <>
              {elections.length > 0 && <ElectionTable elections={elections} />}
              {elections.length === 0 && !more && <Empty>{emptyText(at, "elections")}</Empty>}
              <NamePager at={at} next={more ? elections.at(-1)?.name : undefined} />
            </>
          )}
        </Shown>
      </div>
    </>
  );
}
