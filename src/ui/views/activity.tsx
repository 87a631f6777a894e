/** Plots of the last hour of a lock or a queue. */
import { formatDuration } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { useRead } from "../live.js";
import { Card, Empty, Shown } from "../parts.js";
import { Plot } from "../plot.js";
import { clockText, type Text } from "../words.js";

const MINUTES = 60;
const MINUTE_MS = 60_000;

interface HourProps<Minute> {
  readonly minutes: readonly Minute[];
  readonly children: (
    points: readonly string[],
    valuesOf: (pick: (minute: Minute) => number | undefined) => (number | null)[],
  ) => ComponentChildren;
}

/** Pads the recorded minutes to a whole hour, so that all plots have the same time scale. */
function Hour<Minute extends { readonly wallMs: number }>({
  minutes,
  children,
}: HourProps<Minute>) {
  const [first] = minutes;
  if (first === undefined) return <Empty>This node has not recorded a complete minute yet.</Empty>;
  const missing = MINUTES - minutes.length;
  const points = Array.from({ length: MINUTES }, (_, at) =>
    clockText(first.wallMs + (at - missing) * MINUTE_MS),
  );
  const gap = Array<null>(missing).fill(null);
  return (
    <>
      <div class="plots">
        {children(points, pick => [...gap, ...minutes.map(minute => pick(minute) ?? null)])}
      </div>
      {missing > 0 && <p class="soft">This node has no record before {clockText(first.wallMs)}.</p>}
    </>
  );
}

export const LockActivity = ({ name }: { readonly name: Text }) => (
  <Card title="Last hour">
    <Shown of={useRead("activity.lock", { name })}>
      {({ minutes }) => (
        <Hour minutes={minutes}>
          {(points, valuesOf) => (
            <>
              <Plot
                title="Waiters"
                kind="lines"
                points={points}
                series={[{ label: "waiting", color: "warn", values: valuesOf(one => one.waiters) }]}
              />
              <Plot
                title="Hold time of finished grants"
                kind="lines"
                points={points}
                format={formatDuration}
                series={[
                  { label: "mean", color: "soft", values: valuesOf(one => one.meanHoldMs) },
                  { label: "longest", color: "accent", values: valuesOf(one => one.longestHoldMs) },
                ]}
              />
            </>
          )}
        </Hour>
      )}
    </Shown>
  </Card>
);

export const QueuePlots = ({ name }: { readonly name: string }) => (
  <Shown of={useRead("activity.queue", { name })}>
    {({ minutes }) => (
      <Hour minutes={minutes}>
        {(points, valuesOf) => (
          <>
            <Plot
              title="Backlog in the last hour"
              kind="lines"
              points={points}
              series={[{ label: "items", color: "accent", values: valuesOf(one => one.backlog) }]}
            />
            <Plot
              title="Attempts per minute"
              kind="bars"
              points={points}
              series={[
                { label: "done", color: "ready", values: valuesOf(one => one.done) },
                { label: "failed", color: "bad", values: valuesOf(one => one.failed) },
              ]}
            />
          </>
        )}
      </Hour>
    )}
  </Shown>
);
