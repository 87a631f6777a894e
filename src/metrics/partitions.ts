/** The metric of partition sets. Every node reports the same sets. */
import type { FieldCodec } from "../api/calls/byte-strings.js";
import type { MeasuredSet } from "../replica/coordinator/index.js";
import { type Family, gauge, nameLabels } from "./family.js";

const MAX_MEASURED_SETS = 500;

/** The sets with the most partitions without an owner come first, so the limit hides healthy sets. */
export const partitionMetric = (sets: readonly MeasuredSet[], codec: FieldCodec): Family =>
  gauge(
    "holdfast_partitions_unowned",
    "Partitions of the set that have no owner.",
    sets
      .toSorted((a, b) => b.unowned - a.unowned)
      .slice(0, MAX_MEASURED_SETS)
      .map(({ name, unowned }) => ({ labels: nameLabels("set", name, codec), value: unowned })),
  );
