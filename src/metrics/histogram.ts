/** A histogram in Prometheus' text format. */

export interface Counted {
  readonly boundsMs: readonly number[];
  /** One more than bounds: the last is everything above. */
  readonly counts: ArrayLike<number>;
  readonly sumMs: number;
}

/** Counts durations: one array of buckets, so that counting costs nanoseconds. */
export class Durations implements Counted {
  readonly boundsMs: readonly number[];
  readonly counts: Float64Array;
  sumMs = 0;

  constructor(boundsMs: readonly number[]) {
    this.boundsMs = boundsMs;
    this.counts = new Float64Array(boundsMs.length + 1);
  }

  readonly add = (tookMs: number): void => {
    const { boundsMs, counts } = this;
    let at = 0;
    while (at < boundsMs.length && tookMs > (boundsMs[at] ?? 0)) at += 1;
    counts[at] = (counts[at] ?? 0) + 1;
    this.sumMs += tookMs;
  };
}

export const totalOf = ({ counts }: Counted): number =>
  Array.from(counts).reduce((sum, count) => sum + count, 0);

/** `label` as it stands between the braces, like `operation="kv.put"`; "": none. In seconds. */
export function histogramLines(metric: string, label: string, counted: Counted): string[] {
  const { boundsMs, counts, sumMs } = counted;
  const total = totalOf(counted);
  const [own, first] = label === "" ? ["", ""] : [`{${label}}`, `${label},`];
  let below = 0;
  const lines = boundsMs.map((bound, at) => {
    below += counts[at] ?? 0;
    return `${metric}_bucket{${first}le="${bound / 1000}"} ${below}`;
  });
  lines.push(`${metric}_bucket{${first}le="+Inf"} ${total}`);
  lines.push(`${metric}_sum${own} ${sumMs / 1000}`);
  lines.push(`${metric}_count${own} ${total}`);
  return lines;
}

/** Backslashes, quotes and line ends as the format wants them. */
export const labelValue = (text: string): string =>
  text.replace(/[\\"\n]/g, one => (one === "\n" ? "\\n" : `\\${one}`));
