/** A timeline of the lock's previous holders, showing how each grant ended. */
import { formatDuration, type WireResultOf } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { Age, Card, Owner, useElapsedMs } from "../parts.js";
import { durationText, shown } from "../words.js";

type Lock = WireResultOf<"lock.inspect">;
type Past = Lock["recent"][number];

const MAX_SHOWN = 8;
/** The minimum width of a bar, so that short grants remain visible. */
const MIN_PERCENT = 0.8;

export const ENDS: Readonly<Record<Past["reason"], readonly [text: string, color: string]>> = {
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

function tenuresOf({ holders, recent }: Lock, elapsedMs: number): Tenure[] {
  const now = holders.slice(0, 1).map(({ key, owner, sinceMs }) => ({
    key: String(key),
    fromMs: sinceMs + elapsedMs,
    toMs: 0,
    color: "accent",
    row: (
      <>
        <Owner owner={owner} /> <span class="soft">holds the lock</span>
      </>
    ),
  }));
  const past = recent
    .slice(0, MAX_SHOWN)
    .map(({ key, owner, reason, pendingBreak, error, heldMs, sinceMs, ...said }) => {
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
              {text}
              <bdi>{who + because}</bdi>
            </span>{" "}
            <span class="soft">
              after {formatDuration(heldMs)}, <Age ms={sinceMs} /> ago
            </span>
          </>
        ),
      };
    });
  return [...now, ...past];
}

const Tenures = ({ lock }: { readonly lock: Lock }) => {
  const tenures = tenuresOf(lock, useElapsedMs());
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

export const PastHolders = ({ lock }: { readonly lock: Lock }) =>
  lock.recent.length === 0 ? null : (
    <Card title="Previous holders">
      <Tenures lock={lock} />
    </Card>
  );
