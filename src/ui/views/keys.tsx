/** Lists keys by prefix. Values are loaded on demand. */
import type { WireResultOf } from "holdfast-protocol";
import { useEffect, useRef, useState } from "preact/hooks";
import { hf, logins, messageOf } from "../connection.js";
import { useRead } from "../live.js";
import { Empty, UserText } from "../parts.js";
import { shown, type Text } from "../words.js";
import { ListHead, More } from "./list.js";

type Range = WireResultOf<"kv.range">;

const SHOWN = 100;
const SHOWN_LETTERS = 4_000;
/**
 * The minimum interval between reads. Reads must be rate-limited, because any write in the cluster
 * changes the revision and triggers a new read.
 */
const AGAIN_MS = 2_000;

/** Reads the keys, and reads them again when the revision changes, at most every `AGAIN_MS`. */
function useKeys(prefix: string): { readonly range: Range | null; readonly failure: string } {
  const revision = useRead("cluster.status", {}).result?.revision;
  const [state, setState] = useState<{ range: Range | null; failure: string }>({
    range: null,
    failure: "",
  });
  const readMs = useRef(0);
  const login = logins.value;
  // Discard a response only if the login or the prefix has changed. On a busy cluster the revision
  // changes during almost every read, so discarding on a new revision would mean that the keys are
  // never shown.
  const wanted = useRef("");
  wanted.current = `${login} ${prefix}`;
  useEffect(() => {
    const mine = wanted.current;
    const read = async (): Promise<void> => {
      readMs.current = performance.now();
      const params = { prefix, limit: SHOWN, keysOnly: true, consistency: "serializable" } as const;
      try {
        const range = await hf().call("kv.range", params);
        if (mine === wanted.current) setState({ range, failure: "" });
      } catch (error) {
        if (mine === wanted.current) setState({ range: null, failure: messageOf(error) });
      }
    };
    const timer = setTimeout(
      () => void read(),
      Math.max(200, readMs.current + AGAIN_MS - performance.now()),
    );
    return () => clearTimeout(timer);
  }, [prefix, revision, login]);
  return state;
}

function Value({ name }: { readonly name: Text }) {
  const [value, setValue] = useState<string | null>(null);
  const show = async (): Promise<void> => {
    try {
      const record = await hf().call("kv.get", { key: name });
      setValue(shown(record.value ?? "").slice(0, SHOWN_LETTERS));
    } catch (error) {
      setValue(messageOf(error));
    }
  };
  if (value === null)
    return (
      <button type="button" class="quiet" onClick={() => void show()}>
        show
      </button>
    );
  return (
    <pre>
      <UserText text={value === "" ? "(empty)" : value} />
    </pre>
  );
}

export function KeysView({ search }: { readonly search: string }) {
  const { range, failure } = useKeys(search);
  return (
    <>
      <ListHead view="keys" title="Keys" search={search} filter="Filter by prefix" />
      <div class="card">
        {failure !== "" && <p class="bad">{failure}</p>}
        {range?.records.length === 0 && (
          <Empty>{search === "" ? "There are no keys." : "No matching keys."}</Empty>
        )}
        {range !== null && range.records.length > 0 && (
          <table>
            <thead>
              <tr>
                <th>Key</th>
                <th>Value</th>
                <th class="n">Revision</th>
              </tr>
            </thead>
            <tbody>
              {range.records.map(({ key, modRevision }) => (
                <tr key={String(key)}>
                  <td data-label="" class="name">
                    <UserText text={key} />
                  </td>
                  <td data-label="Value">
                    <Value name={key} />
                  </td>
                  <td class="n" data-label="Revision">
                    {modRevision}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        <More more={range?.more === true} />
      </div>
    </>
  );
}
