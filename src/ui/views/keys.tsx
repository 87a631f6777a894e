/** Lists keys by prefix. The keys of locks and all values are shown on request. */

import { useEffect, useState } from "preact/hooks";
import { hf, messageOf } from "../connection.js";
import { type ListedKey, readKeyPage } from "../key-pages.js";
import { HERE, PREFIX } from "../namespace.js";
import { Empty, UserText } from "../parts.js";
import { useRepeated } from "../slow-read.js";
import { countText, type Text } from "../words.js";
import { ListHead } from "./list.js";
import { Value } from "./value.js";

/** Each denied read is audited, so a prefix is read only after the user has stopped typing. */
const TYPING_MS = 300;

/** No request can name the key that equals the namespace's prefix, but it is first in the range. */
async function readValue(key: Text): Promise<Text> {
  if (key !== "") return (await hf().call("kv.get", { key })).value ?? "";
  const [first] = (await hf().call("kv.range", { prefix: "", limit: 1 })).records;
  if (first?.key !== "") throw new Error("The key no longer exists.");
  return first.value ?? "";
}

function KeyValue({ name }: { readonly name: Text }) {
  const [value, setValue] = useState<Text | null>(null);
  const [failure, setFailure] = useState("");
  const show = async (): Promise<void> => {
    try {
      setValue(await readValue(name));
    } catch (error) {
      setFailure(messageOf(error));
    }
  };
  if (value !== null) return <Value value={value} fileName="value" />;
  if (failure !== "") return <span class="bad">{failure}</span>;
  return (
    <button type="button" class="quiet" onClick={() => void show()}>
      show
    </button>
  );
}

const KeyTable = ({ records }: { readonly records: readonly ListedKey[] }) => (
  <table class="keys">
    <thead>
      <tr>
        <th>Key</th>
        <th>Value</th>
        <th class="n">Revision</th>
      </tr>
    </thead>
    <tbody>
      {records.map(({ key, lock, modRevision }) => (
        <tr key={String(key)}>
          <td data-label="" class="name">
            <UserText text={key} />
            {key === "" && <span class="soft">(empty name; the full name is {PREFIX})</span>}
            {lock === "" && <span class="soft"> (for a lock outside this namespace)</span>}
          </td>
          <td data-label="Value">
            <KeyValue name={key} />
          </td>
          <td class="n" data-label="Revision">
            {modRevision}
          </td>
        </tr>
      ))}
    </tbody>
  </table>
);

interface PageProps {
  readonly prefix: string;
  readonly showsLocks: boolean;
  /** The last key of each earlier page. */
  readonly pages: readonly Text[];
  readonly turn: (pages: readonly Text[]) => void;
}

function Page({ prefix, showsLocks, pages, turn }: PageProps) {
  const { result, error } = useRepeated(null, signal => {
    const range = { prefix, keysOnly: true, markLocks: true, consistency: "serializable" } as const;
    const read = (after: Text | undefined, limit: number) =>
      hf().call("kv.range", { ...range, limit, ...(after && { after }) }, { signal });
    return readKeyPage(read, pages.at(-1), showsLocks);
  });
  if (error !== null) return <p class="bad">{error.message}</p>;
  if (result === null) return <p class="soft">Loading …</p>;
  const { records, hidden, next } = result;
  return (
    <>
      {records.length > 0 && <KeyTable records={records} />}
      {records.length + hidden === 0 && (
        <Empty>{prefix === "" ? `There are no keys${HERE}.` : "No matching keys."}</Empty>
      )}
      <div class="row pager">
        <span class="soft">
          {hidden > 0 &&
            `${countText(hidden, "lock key is", "lock keys are")} hidden on this page.`}
        </span>
        <span class="buttons">
          {pages.length > 0 && (
            <button type="button" onClick={() => turn(pages.slice(0, -1))}>
              Back
            </button>
          )}
          {next !== undefined && (
            <button type="button" onClick={() => turn([...pages, next])}>
              Next
            </button>
          )}
        </span>
      </div>
    </>
  );
}

function Pages(props: Pick<PageProps, "prefix" | "showsLocks">) {
  const [pages, turn] = useState<readonly Text[]>([]);
  return <Page key={pages.length} {...props} pages={pages} turn={turn} />;
}

export function KeysView({ search }: { readonly search: string }) {
  const [showsLocks, setShowsLocks] = useState(false);
  const [prefix, setPrefix] = useState(search);
  useEffect(() => {
    const timer = setTimeout(() => setPrefix(search), TYPING_MS);
    return () => clearTimeout(timer);
  }, [search]);
  return (
    <>
      <ListHead view="keys" title="Keys" search={search} filter="Filter by prefix" />
      <div class="card">
        <label class="flag">
          <input type="checkbox" checked={showsLocks} onChange={() => setShowsLocks(!showsLocks)} />
          Show the keys of locks
        </label>
        <Pages key={`${showsLocks} ${prefix}`} prefix={prefix} showsLocks={showsLocks} />
      </div>
    </>
  );
}
