/**
 * A metric with its current samples. Every metric of the node is declared in this form, and
 * prom-client is used only for escaping and formatting. prom-client's own metric classes are
 * unsuitable, because the coordinator already keeps the totals and a prom-client `Histogram` cannot
 * be filled from existing buckets.
 */
import type { FieldCodec } from "../api/calls/byte-strings.js";
import { encodeBytes } from "../api/http/path.js";
import type { Counted } from "./histogram.js";

export type Labels = Readonly<Record<string, string>>;

/**
 * Returns the labels for the name of a queue or job. A name that is not UTF-8 is URL-encoded. It
 * also gets an extra label, because the encoded name could equal another name.
 */
export function nameLabels(label: string, name: string, codec: FieldCodec): Labels {
  const text = codec.textOf(name);
  return text === null ? { [label]: encodeBytes(name), encoded: "true" } : { [label]: text };
}

export interface Sample {
  readonly labels?: Labels;
  readonly value: number;
  /** The series name, if it differs from the name of the family. */
  readonly metricName?: string;
}

export interface Family {
  readonly name: string;
  readonly type: "gauge" | "counter" | "histogram";
  readonly help: string;
  readonly values: readonly Sample[];
}

const simple =
  (type: "gauge" | "counter") =>
  (name: string, help: string, values: number | readonly Sample[]): Family => ({
    name,
    type,
    help,
    values: typeof values === "number" ? [{ value: values }] : values,
  });

export const gauge = simple("gauge");
export const counter = simple("counter");

/** Converts durations in milliseconds to cumulative buckets in seconds. */
export function histogram(
  name: string,
  help: string,
  series: readonly (readonly [Labels, Counted])[],
): Family {
  const values: Sample[] = [];
  for (const [labels, counted] of series) {
    let count = 0;
    for (const [at, boundMs] of [...counted.boundsMs, null].entries()) {
      count += counted.counts[at] ?? 0;
      const le = boundMs === null ? "+Inf" : String(boundMs / 1000);
      values.push({ metricName: `${name}_bucket`, labels: { ...labels, le }, value: count });
    }
    values.push({ metricName: `${name}_sum`, labels, value: counted.sumMs / 1000 });
    values.push({ metricName: `${name}_count`, labels, value: count });
  }
  return { name, type: "histogram", help, values };
}
