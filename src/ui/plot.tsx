/**
 * A small plot of values over time. The SVG stretches to the available width, so all text is HTML
 * outside it. A point can be selected with the pointer or the arrow keys. The legend then shows its
 * values, and screen readers announce them.
 */
import { useState } from "preact/hooks";
import { numberText } from "./words.js";

export interface Series {
  readonly label: string;
  /** A CSS class that sets `color`, such as `accent`, `bad`, `warn` or `soft`. */
  readonly color: string;
  /** One value for each point. Null leaves a gap. */
  readonly values: readonly (number | null)[];
}

interface Props {
  readonly title: string;
  /** The name of each point, oldest first, such as `14:31`. */
  readonly points: readonly string[];
  readonly series: readonly Series[];
  /** Lines suit levels. Bars suit counts and single events, and are stacked. */
  readonly kind: "lines" | "bars";
  readonly format?: (value: number) => string;
}

/** Each point is one unit wide, and the top of the scale is this many units high. */
const HEIGHT = 100;
/** Small values are drawn at least this high, so that they can be told from zero. */
const MIN_BAR = 2;

const sumAt = (series: readonly Series[], at: number): number =>
  series.reduce((sum, { values }) => sum + (values[at] ?? 0), 0);

/** Draws steps, because a value holds for the whole width of its point. */
const linePath = ({ values }: Series, top: number): string =>
  values
    .map((value, at) => {
      if (value === null) return "";
      const move = (values[at - 1] ?? null) === null ? "M" : "L";
      return `${move}${at} ${HEIGHT - (value / top) * HEIGHT}h1`;
    })
    .join("");

const barPath = ({ values }: Series, below: readonly Series[], top: number): string =>
  values
    .map((value, at) => {
      if (value === null || value === 0) return "";
      const height = Math.max(MIN_BAR, (value / top) * HEIGHT);
      return `M${at + 0.1} ${HEIGHT - (sumAt(below, at) / top) * HEIGHT}v${-height}h.8v${height}z`;
    })
    .join("");

const STEPS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  Home: Number.NEGATIVE_INFINITY,
  End: Number.POSITIVE_INFINITY,
};

export function Plot({ title, points, series, kind, format = numberText }: Props) {
  const [chosen, choose] = useState<number | null>(null);
  const last = points.length - 1;
  const within = (at: number): number => Math.max(0, Math.min(last, at));
  const at = within(chosen ?? last);
  const heights =
    kind === "bars" ? points.map((_, i) => sumAt(series, i)) : series.flatMap(one => one.values);
  const highest = Math.max(0, ...heights.map(height => height ?? 0));
  const top = highest || 1;
  const textOf = ({ values }: Series): string => {
    const value = values[at] ?? null;
    return value === null ? "–" : format(value);
  };
  return (
    <figure class="plot">
      <figcaption class="row">
        <strong>{title}</strong>
        <span class="soft">
          {heights.every(height => height === null) ? "no data" : `highest ${format(highest)}`}
        </span>
      </figcaption>
      <div
        role="slider"
        tabIndex={0}
        aria-label={title}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={at}
        aria-valuetext={`${points[at]}: ${series.map(one => `${one.label} ${textOf(one)}`).join(", ")}`}
        onPointerMove={({ clientX, currentTarget }) => {
          const { left, width } = currentTarget.getBoundingClientRect();
          choose(Math.floor(((clientX - left) / width) * points.length));
        }}
        onPointerLeave={() => choose(null)}
        onBlur={() => choose(null)}
        onKeyDown={event => {
          const step = STEPS[event.key];
          if (step === undefined) return;
          event.preventDefault();
          choose(within(at + step));
        }}
      >
        <svg
          viewBox={`0 0 ${points.length} ${HEIGHT}`}
          preserveAspectRatio="none"
          aria-hidden="true"
        >
          {chosen !== null && <rect x={at} width="1" height={HEIGHT} />}
          {series.map((one, i) => (
            <path
              key={one.label}
              class={`${kind} ${one.color}`}
              d={kind === "bars" ? barPath(one, series.slice(0, i), top) : linePath(one, top)}
            />
          ))}
        </svg>
      </div>
      <div class="axis soft" aria-hidden="true">
        <span>{points[0]}</span>
        <span>{points[last]}</span>
      </div>
      <ul class="legend" aria-hidden="true">
        <li class="soft">{points[at]}</li>
        {series.map(one => (
          <li key={one.label}>
            <span class={`run ${one.color}`} />
            <strong>{textOf(one)}</strong> {one.label}
          </li>
        ))}
      </ul>
    </figure>
  );
}
