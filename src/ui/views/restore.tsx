/** The notice above every view that the cluster was restored. */

import type { WireResultOf } from "holdfast-protocol";
import { hf } from "../connection.js";
import { nowMs, useRead } from "../live.js";
import { isInNamespace } from "../namespace.js";
import { Link } from "../parts.js";
import { listOf } from "../route.js";
import { useRepeated } from "../slow-read.js";
import { dateTimeText, durationText } from "../words.js";

type Restore = NonNullable<WireResultOf<"diagnosis.list">["restore"]>;

interface Props {
  readonly restore: Restore;
  /** When `restore` arrived, as a `performance.now()` value. */
  readonly readAtMs: number;
}

function Notice({ restore, readAtMs }: Props) {
  const { atMs, dataAtMs, isForced, holdsSequences } = restore;
  const quietMs = restore.quietForMs - Math.max(0, nowMs.value - readAtMs);
  return (
    <section
      class={quietMs > 0 || holdsSequences ? "card restore warning" : "card restore"}
      aria-label="Restore"
    >
      <p>
        <strong>The {isInNamespace && "whole "}cluster was restored</strong> on {dateTimeText(atMs)}{" "}
        from {isForced === true ? "one member" : "a backup"}. Its data is from{" "}
        {dateTimeText(dataAtMs)}, and any later changes are lost.
      </p>
      {quietMs > 0 && (
        <p>
          The quiet time ends in <strong>{durationText(quietMs)}</strong>. Until then, no locks,
          runs, items or numbers are issued.
        </p>
      )}
      {holdsSequences && (
        <p>
          <Link to={listOf("sequences")} class="underlined">
            Sequences are held.
          </Link>{" "}
          A sequence issues no numbers until it is set, even if it is new.
          {isInNamespace &&
            " The hold covers all namespaces, but each namespace lists only its own sequences."}
        </p>
      )}
    </section>
  );
}

/** The long poll ignores changes of durations, so it would miss a shortened quiet time. */
function QuietNotice(props: Props) {
  const { result, atMs } = useRepeated("", signal => hf().call("recovery.get", {}, { signal }));
  const quietForMs = result?.restore?.quietForMs;
  if (quietForMs === undefined) return <Notice {...props} />;
  return <Notice restore={{ ...props.restore, quietForMs }} readAtMs={atMs} />;
}

export function RestoreNotice() {
  const { result, atMs } = useRead("diagnosis.list", {});
  const restore = result?.restore;
  if (restore === undefined) return null;
  const View = restore.quietForMs > 0 ? QuietNotice : Notice;
  return <View restore={restore} readAtMs={atMs} />;
}
