/** Shows the value of an item or a key, and offers its exact bytes as a file. */
import { useMemo, useState } from "preact/hooks";
import { formatBytes, formatText } from "../value-text.js";
import { countText, type Text } from "../words.js";

/** A browser needs seconds to lay out the largest values, so the rest is shown on request. */
const FIRST_LETTERS = 20_000;
const MAX_DUMPED_BYTES = 4_096;
const DOWNLOAD_MS = 60_000;

function download(blob: Blob, fileName: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_MS);
}

function prepare(value: Text): { readonly text: string; readonly blob: Blob } {
  const isText = typeof value === "string";
  return {
    text: isText ? formatText(value) : formatBytes(value.subarray(0, MAX_DUMPED_BYTES)),
    // With this type, a browser never renders the value as a page.
    blob: new Blob([isText ? value : value.slice()], { type: "application/octet-stream" }),
  };
}

export function Value({ value, fileName }: { readonly value: Text; readonly fileName: string }) {
  const [showsAll, setShowsAll] = useState(false);
  const { text, blob } = useMemo(() => prepare(value), [value]);
  if (value.length === 0) return <p class="soft">The value is empty.</p>;
  const isBinary = typeof value !== "string";
  const canExpand = !isBinary && !showsAll && text.length > FIRST_LETTERS;
  const isCut = canExpand || (isBinary && value.length > MAX_DUMPED_BYTES);
  return (
    <div class="value">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll. */}
      <pre class={isBinary ? "dump" : ""} dir="ltr" tabIndex={0}>
        {canExpand ? `${text.slice(0, FIRST_LETTERS)}…` : text}
      </pre>
      <div class="row">
        <span class="soft">
          {countText(blob.size, "byte")}
          {isBinary && " of binary data"}
          {isCut && ". Only the beginning is shown."}
        </span>
        <div class="buttons">
          {canExpand && (
            <button type="button" class="quiet" onClick={() => setShowsAll(true)}>
              Show all
            </button>
          )}
          <button type="button" class="quiet" onClick={() => download(blob, fileName)}>
            Download
          </button>
        </div>
      </div>
    </div>
  );
}
