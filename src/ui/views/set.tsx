/**
 * A partition set as a grid that is colored by owner. The legend contains the same facts as text,
 * so the grid is one image for a screen reader, and its cells are not tab stops.
 */
import { formatRanges, type WireResultOf } from "holdfast-protocol";
import { useState } from "preact/hooks";
import { useRead } from "../live.js";
import { Card, Command, Empty, Link, Named, Shown, UserText } from "../parts.js";
import { thing } from "../route.js";
import { asText, commandText, countText, numberText, shown, type Text } from "../words.js";
import { More } from "./list.js";
import { Explained, Title } from "./title.js";

type PartitionSet = WireResultOf<"partition.inspect">;
type Worker = PartitionSet["workers"][number] & {
  readonly label: string;
  /** The partitions that are assigned to the worker, but that it does not hold yet. */
  readonly awaited: readonly number[];
  readonly style: Record<string, number>;
};

const MAX_NUMBERED = 256;
const MAX_RANGES = 32;
const MAX_WORKERS = 100;
/** Consecutive multiples of this angle are spread evenly around the color wheel. */
const GOLDEN_ANGLE = 137.5;
const BY_NAME = new Intl.Collator("en", { numeric: true });
const FILTER = "Owner or partition number";

function useWorkers({ workers }: PartitionSet): Worker[] {
  // A worker keeps its color while other workers come and go.
  const [hues] = useState(new Map<string, number>());
  return workers
    .map(worker => {
      const { lease, owner, assigned } = worker;
      const hue = hues.get(lease) ?? 190 + hues.size * GOLDEN_ANGLE;
      hues.set(lease, hue);
      const held = new Set(worker.held);
      const awaited = assigned.filter(index => !held.has(index));
      return { ...worker, label: shown(owner || lease), awaited, style: { "--hue": hue } };
    })
    .sort((a, b) => BY_NAME.compare(a.label, b.label));
}

interface GridProps {
  readonly set: PartitionSet;
  readonly workers: readonly Worker[];
  /** The partitions of all other workers are dimmed. */
  readonly matches: ReadonlySet<Worker>;
}

function Grid({ set: { name, count, unowned }, workers, matches }: GridProps) {
  const owners = new Map(workers.flatMap(one => one.held.map(index => [index, one])));
  const next = new Map(workers.flatMap(one => one.awaited.map(index => [index, one.label])));
  return (
    <div
      class={count > MAX_NUMBERED ? "cells dense" : "cells"}
      role="img"
      aria-label={`${countText(count, "partition")}, ${unowned.length} without an owner`}
    >
      {Array.from({ length: count }, (_, index) => {
        const owner = owners.get(index);
        const to = next.get(index);
        const look = owner ? `${to ? "moving" : ""} ${matches.has(owner) ? "" : "dim"}` : "unowned";
        return (
          <Link
            key={index}
            to={thing("lock", `${asText(name)}/${index}`)}
            class={`cell ${look}`}
            style={owner?.style}
            tabIndex={-1}
            title={`${index}: ${owner?.label ?? "no owner"}${to ? `, moving to ${to}` : ""}`}
          >
            {count <= MAX_NUMBERED && index}
          </Link>
        );
      })}
    </div>
  );
}

const Legend = ({ workers }: Pick<GridProps, "workers">) => (
  <ul class="owners" aria-label="Workers">
    {workers.map(({ lease, label, style, joined, held, awaited }) => (
      <li key={lease}>
        <span class="cell" style={style} /> <UserText text={label} />
        {!joined && <span class="warn"> not a member</span>}
        <p class="soft">
          {held.length > 0 ? `Owns ${formatRanges(held, MAX_RANGES)}` : "Owns nothing"}
          {awaited.length > 0 && `; waits for ${formatRanges(awaited, MAX_RANGES)}`}
        </p>
      </li>
    ))}
  </ul>
);

function SetBody({ set }: { readonly set: PartitionSet }) {
  const { name, count, unowned } = set;
  const [filter, setFilter] = useState("");
  const workers = useWorkers(set);
  const wanted = filter.trim().toLowerCase();
  const index = /^\d+$/.test(wanted) ? Number(wanted) : count;
  const matches = workers.filter(({ label, held, awaited }) =>
    index < count ? [...held, ...awaited].includes(index) : label.toLowerCase().includes(wanted),
  );
  return (
    <Card
      title="Owners"
      aside={
        <input
          type="search"
          size={24}
          aria-label={FILTER}
          placeholder={FILTER}
          onInput={event => setFilter(event.currentTarget.value)}
        />
      }
    >
      <Grid set={set} workers={workers} matches={new Set(matches)} />
      <ul class="legend soft">
        <li>
          <span class="cell moving" /> Moving
        </li>
        <li>
          <span class="cell unowned" /> No owner
          {unowned.length > 0 &&
            ` (${numberText(unowned.length)}): ${formatRanges(unowned, MAX_RANGES)}`}
        </li>
        {index < count && (
          <li>
            Lock <Named kind="lock" name={`${asText(name)}/${index}`} />
          </li>
        )}
      </ul>
      <Legend workers={matches.slice(0, MAX_WORKERS)} />
      {matches.length === 0 && wanted !== "" && <Empty>No matching workers.</Empty>}
      <More more={matches.length > MAX_WORKERS} />
    </Card>
  );
}

export const SetView = ({ name }: { readonly name: Text }) => (
  <>
    <Title kind="Partitions" list="sets" name={name} />
    <Explained name={name} />
    <Shown of={useRead("partition.inspect", { name: asText(name) })}>
      {set => <SetBody set={set} />}
    </Shown>
    <Card title="On the command line">
      <Command text={commandText("why", name)} />
      <Command text={commandText("partitions", "show", name)} />
    </Card>
  </>
);
