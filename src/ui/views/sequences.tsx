/** The sequences with their next numbers. */

import type { WireResultOf } from "holdfast-protocol";
import { isAccessKnown } from "../access.js";
import { hasLeader, hf } from "../connection.js";
import { useRead } from "../live.js";
import { Command, Empty, Shown, UserText } from "../parts.js";
import type { ListPlace } from "../route.js";
import { useRepeated } from "../slow-read.js";
import { asText, commandText, numberText } from "../words.js";
import { emptyText, ListHead, NamePager } from "./list.js";

type SequenceRow = WireResultOf<"sequence.list">["sequences"][number];

const PAGE_SIZE = 100;

function Status({ row: { name, isHeld, lowestNumber } }: { readonly row: SequenceRow }) {
  const command = commandText("seq", name);
  return (
    <>
      {isHeld === true && <span class="warn">Held until it is set. </span>}
      {lowestNumber !== undefined && (
        <span class="soft">
          Cannot be set below <span class="exact">{lowestNumber}</span>.
        </span>
      )}
      {isHeld === true && <Command text={command && `${command} --set NUMBER --after-restore`} />}
    </>
  );
}

const hasStatus = ({ isHeld, lowestNumber }: SequenceRow): boolean =>
  isHeld === true || lowestNumber !== undefined;

function SequenceTable({ rows }: { readonly rows: readonly SequenceRow[] }) {
  const showsStatus = rows.some(hasStatus);
  return (
    <table class="sequences">
      <thead>
        <tr>
          <th>Sequence</th>
          <th class="n">Next number</th>
          <th class="n">Stored keys</th>
          {showsStatus && <th class="status">Since the restore</th>}
        </tr>
      </thead>
      <tbody>
        {rows.map(row => (
          <tr key={row.name}>
            <td data-label="" class="name">
              <UserText text={row.name} />
            </td>
            <td class="n" data-label="Next number">
              <span class="exact">{row.nextNumber}</span>
            </td>
            <td class="n" data-label="Stored keys">
              {numberText(row.keyCount ?? 0)}
            </td>
            {showsStatus && (
              <td class={hasStatus(row) ? "status" : "status void"} data-label="">
                <Status row={row} />
              </td>
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function SequenceList(at: ListPlace) {
  const range = { prefix: at.search, after: asText(at.after ?? ""), limit: PAGE_SIZE };
  return (
    <Shown
      of={useRepeated(range, signal =>
        hf().call("sequence.list", { ...range, onlyVisible: true }, { signal }),
      )}
    >
      {({ sequences, more }) => (
        <>
          {sequences.length > 0 ? (
            <SequenceTable rows={sequences} />
          ) : (
            <Empty>{emptyText(at, "sequences")}</Empty>
          )}
          <NamePager at={at} next={more ? sequences.at(-1)?.name : undefined} />
        </>
      )}
    </Shown>
  );
}

export function SequencesView(props: ListPlace) {
  const isLeaderless = useRead("diagnosis.list", {}).result?.cluster.hasLeader === false;
  return (
    <>
      <ListHead
        view="sequences"
        title="Sequences"
        search={props.search}
        filter="Filter by prefix"
      />
      <div class="card">
        {hasLeader.value && isAccessKnown() ? (
          <SequenceList {...props} />
        ) : (
          <p class="soft">
            {isLeaderless ? "Sequences can be read only while there is a leader." : "Loading …"}
          </p>
        )}
      </div>
    </>
  );
}
