/** A timeline of the lock's previous holders, showing how each grant ended. */
import { formatDuration, type WireResultOf } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Age, Card, Owner, useElapsedMs } from "../parts.js";
import { countText, durationText, shown } from "../words.js";
import { ShowMore } from "./list.js";

type Lock = WireResultOf<"lock.inspect">;
type Past = Lock["recent"][number];

const FEW = 8;
/** The minimum width of a bar, so that short grants remain visible. */
const MIN_PERCENT = 0.8;

const ENDS: Readonly<Record<Past["reason"], readonly [text: string, color: string]>> = {
  released: ["released the lock", "ok"],
  expired: ["lost the lock when its lease expired", "bad"],
  revoked: ["had its lease revoked", "ok"],
  broken: ["had its lock broken", "bad"],
  deleted: ["had its key deleted", "bad"],
  overdue: ["exceeded the maximum hold time", "bad"],
  moved: ["was moved back in the queue", "warn"],
  forgotten: ["lost or released the lock", "soft"],
};

interface Tenure {
  readonly key: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly color: string;
  readonly row: ComponentChildren;
}

interface Props {
  readonly lock: Lock;
  readonly isElection?: boolean;
}

function tenuresOf({ lock: { holders, recent }, isElection }: Props, elapsedMs: number): Tenure[] {
  const worded = (text: string): string => (isElection ? text.replace("lock", "leadership") : text);
  const current = holders.filter(({ shutForMs }) => shutForMs === undefined);
  const now = current.slice(0, 1).map(({ key, owner, sinceMs }) => ({
    key: String(key),
    fromMs: sinceMs + elapsedMs,
    toMs: 0,
    color: "accent",
    row: (
      <>
        <Owner owner={owner} /> <span class="soft">{worded("holds the lock")}</span>
      </>
    ),
  }));
  const past = recent.map(
    ({ key, owner, reason, pendingBreak, error, heldMs, sinceMs, ...said }) => {
      const [ended, usual] = ENDS[reason];
      const [text, color] = pendingBreak
        ? [`${ended} before a break`, "warn"]
        : error === undefined || usual !== "ok"
          ? [ended, usual]
          : ["failed", "bad"];
      const { by, why = error } = pendingBreak ?? said;
      const who = by === undefined ? "" : ` by ${shown(by)}`;
      const because = why === undefined || why.length === 0 ? "" : ` (${shown(why)})`;
      return {
        key: String(key),
        fromMs: sinceMs + heldMs + elapsedMs,
        toMs: sinceMs + elapsedMs,
        color,
        row: (
          <>
            <Owner owner={owner} />{" "}
            <span class={color === "ok" ? "soft" : color}>
              {worded(text)}
              <bdi>{who + because}</bdi>
            </span>{" "}
            <span class="soft">
              after {formatDuration(heldMs)}, <Age ms={sinceMs} /> ago
            </span>
          </>
        ),
      };
    },
  );
  return [...now, ...past];
}

const Tenures = (props: Props) => {
  const tenures = tenuresOf(props, useElapsedMs());
  const spanMs = Math.max(1, ...tenures.map(({ fromMs }) => fromMs));
  const percent = (ms: number): number => (ms / spanMs) * 100;
  return (
    <>
      <ol class="tenures">
        {tenures.map(({ key, fromMs, toMs, color, row }) => (
          <li key={key}>
            <div>{row}</div>
            <svg class="track" aria-hidden="true">
              <rect
                class={color}
                x={`${Math.min(100 - percent(fromMs), 100 - MIN_PERCENT)}%`}
                width={`${Math.max(MIN_PERCENT, percent(fromMs - toMs))}%`}
                height="100%"
                rx="2"
              />
            </svg>
          </li>
        ))}
      </ol>
      <div class="axis soft" aria-hidden="true">
        <span>{durationText(spanMs)} ago</span>
        <span>now</span>
      </div>
    </>
  );
};

export function PastHolders({ lock, isElection = false }: Props) {
  const [showsAll, setShowsAll] = useState(false);
  if (lock.recent.length === 0) return null;
  const recent = showsAll ? lock.recent : lock.recent.slice(0, FEW);
  return (
    <Card title={isElection ? "Previous leaders" : "Previous holders"}>
      <Tenures lock={{ ...lock, recent }} isElection={isElection} />
      {recent.length < lock.recent.length && (
        <ShowMore
          shown={FEW}
          total={countText(lock.recent.length, "remembered grant")}
          onMore={() => setShowsAll(true)}
        />
      )}
    </Card>
  );
}
