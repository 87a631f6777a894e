/** Lists keys by prefix. The keys of locks and all values are shown on request. */

import { useEffect, useState } from "preact/hooks";
import { readableSpans } from "../access.js";
import { hf } from "../connection.js";
import { type ListedKey, readKeyPage } from "../key-pages.js";
import { useRecord } from "../key-reads.js";
import { PREFIX } from "../namespace.js";
import { Empty, Link, Named, Shown, UserText } from "../parts.js";
import { go, type ListPlace, listOf, urlOf } from "../route.js";
import { useRepeated } from "../slow-read.js";
import { countText, type Text } from "../words.js";
import { emptyText, ListHead, NamePager } from "./list.js";
import { Value } from "./value.js";

/** Each denied read is audited, so a prefix is read only after the user has stopped typing. */
const TYPING_MS = 300;

const Stamp = ({ of }: { readonly of: ListedKey | undefined }) => (
  <>
    <td class={of?.lease === undefined ? "n void" : "n"} data-label="Lease">
      {of?.lease === undefined ? <span class="soft">–</span> : <code>{of.lease}</code>}
    </td>
    <td class="n" data-label="Revision">
      {of?.modRevision}
    </td>
  </>
);

/** The lease and the revision come from the same read as the value, and not from the list. */
function OpenValue({ listed }: { readonly listed: ListedKey }) {
  const reading = useRecord(listed.key, listed.modRevision);
  return (
    <>
      <td data-label="Value">
        <Shown of={reading}>
          {({ record }) =>
            record === undefined ? (
              <span class="soft">The key no longer exists.</span>
            ) : (
              <Value value={record.value ?? ""} fileName="value" />
            )
          }
        </Shown>
      </td>
      <Stamp of={reading.result === null ? listed : reading.result.record} />
    </>
  );
}

function KeyRow({ listed }: { readonly listed: ListedKey }) {
  const { key, lock } = listed;
  const [isOpen, setOpen] = useState(false);
  return (
    <tr>
      <td data-label="">
        {key === "" ? (
          <span class="soft">(empty name; the full name is {PREFIX})</span>
        ) : (
          <Named kind="key" name={key} />
        )}
        {lock === "" && <span class="soft"> (for a lock outside this namespace)</span>}
      </td>
      {isOpen ? (
        <OpenValue listed={listed} />
      ) : (
        <>
          <td data-label="Value">
            <button type="button" class="quiet" onClick={() => setOpen(true)}>
              show
            </button>
          </td>
          <Stamp of={listed} />
        </>
      )}
    </tr>
  );
}

export const KeyTable = ({ records }: { readonly records: readonly ListedKey[] }) => (
  <table class="keys">
    <thead>
      <tr>
        <th>Key</th>
        <th>Value</th>
        <th class="n">Lease</th>
        <th class="n">Revision</th>
      </tr>
    </thead>
    <tbody>
      {records.map(record => (
        <KeyRow key={`${typeof record.key} ${record.key}`} listed={record} />
      ))}
    </tbody>
  </table>
);

function Denied({ prefix }: { readonly prefix: string }) {
  // A range has no view to link to.
  const spans = readableSpans(prefix).filter(
    span => span.prefix !== prefix && !span.rangeEnd && !span.toEnd,
  );
  return (
    <>
      <p class="soft">
        You do not have permission to read all keys{prefix !== "" && " with this prefix"}.
        {spans.length > 0 && " Your permissions include:"}
      </p>
      {spans.map(({ key, prefix = "" }) => (
        <Link
          key={String(key ?? prefix)}
          to={key === undefined ? listOf("keys", prefix) : { view: "key", name: key }}
          class="name accent"
        >
          <UserText text={key ?? prefix} />
        </Link>
      ))}
    </>
  );
}

function Page(at: ListPlace) {
  const { search: prefix, showsLocks = false } = at;
  const { result, error } = useRepeated(null, signal => {
    const range = { prefix, keysOnly: true, markLocks: true, consistency: "serializable" } as const;
    const read = (after: Text | undefined, limit: number) =>
      hf().call("kv.range", { ...range, limit, ...(after && { after }) }, { signal });
    return readKeyPage(read, at.after, showsLocks);
  });
  if (error?.code === "PERMISSION_DENIED") return <Denied prefix={prefix} />;
  if (error !== null) return <p class="bad">{error.message}</p>;
  if (result === null) return <p class="soft">Loading …</p>;
  const { records, hidden, next } = result;
  return (
    <>
      {records.length > 0 && <KeyTable records={records} />}
      {records.length + hidden === 0 && <Empty>{emptyText(at, "keys")}</Empty>}
      {hidden > 0 && (
        <p class="soft">{countText(hidden, "lock key is", "lock keys are")} hidden on this page.</p>
      )}
      <NamePager at={at} next={next} />
    </>
  );
}

export function KeysView(at: ListPlace) {
  const { search, showsLocks = false } = at;
  const [prefix, setPrefix] = useState(search);
  useEffect(() => {
    const timer = setTimeout(() => setPrefix(search), TYPING_MS);
    return () => clearTimeout(timer);
  }, [search]);
  const page = { ...at, search: prefix };
  return (
    <>
      <ListHead view="keys" title="Keys" search={search} filter="Filter by prefix" />
      <div class="card">
        <label class="flag">
          <input
            type="checkbox"
            checked={showsLocks}
            onChange={() => go({ ...at, after: "", showsLocks: !showsLocks }, true)}
          />
          Show the keys of locks
        </label>
        <Page key={urlOf(page)} {...page} />
      </div>
    </>
  );
}
