/** The search field for names, keys, prefixes of keys, and clients. Pressing `/` focuses it. */
import { useEffect, useRef, useState } from "preact/hooks";
import { hasLeader, hf } from "./connection.js";
import { sampleKeys } from "./key-reads.js";
import { Description, UserText } from "./parts.js";
import { go, listOf, type Place, thing } from "./route.js";
import { asText, shown, type Text } from "./words.js";

interface Match {
  /** The label of the match. */
  readonly kind: string;
  readonly name: Text;
  readonly description?: string;
  readonly to: Place;
}

interface Found {
  readonly matches: readonly Match[];
  readonly more: boolean;
}

const NOTHING: Found = { matches: [], more: false };
/** The number of matches of each kind other than names. */
const FEW = 4;
const TYPED_MS = 120;
const SEQUENCES_WITHIN_MS = 1_000;

/** Only this read needs a leader, so its failure must not delay or hide the other matches. */
async function findSequences(prefix: string, signal: AbortSignal): Promise<Found> {
  if (!hasLeader.peek()) return NOTHING;
  const { sequences, more } = await hf().call(
    "sequence.list",
    { prefix, limit: FEW, onlyVisible: true },
    { signal, timeoutMs: SEQUENCES_WITHIN_MS },
  );
  const matches = sequences.map(({ name }) => ({
    kind: "sequence",
    name,
    to: listOf("sequences", asText(name)),
  }));
  return { matches, more };
}

/** Finds the key `text`, then its prefix, which leads to all matching keys, then the first keys. */
async function findKeys(text: string, signal: AbortSignal): Promise<Found> {
  // etcd's v2 API stores the path `a` as `/a`.
  const spellings = text.startsWith("/") ? [text] : [text, `/${text}`];
  const samples = (await Promise.all(spellings.map(one => sampleKeys(one, signal)))).flat();
  const prefixes = samples.flatMap(({ prefix, records, more }) =>
    prefix !== undefined && (more || records.some(({ key }) => key !== prefix))
      ? [{ kind: "key prefix", name: prefix, to: listOf("keys", prefix) }]
      : [],
  );
  const names = new Set(samples.flatMap(({ records }) => records.map(({ key }) => key)));
  const keys = [...names].map(name => ({ kind: "key", name, to: thing("key", name) }));
  const isExact = ({ name }: Match): boolean => spellings.some(one => one === name);
  const others = keys.filter(key => !isExact(key));
  const matches = [...keys.filter(isExact), ...prefixes, ...others.slice(0, FEW)];
  return { matches, more: prefixes.length === 0 && others.length > FEW };
}

/** Finds names, sequences, keys and the owners of clients. Exact matches come first. */
async function find(text: string, signal: AbortSignal): Promise<Found> {
  const [names, { clients }, sequences, keys] = await Promise.all([
    hf().call("diagnosis.find", { text, limit: 8 }, { signal }),
    hf().call("client.list", { search: text, limit: 20 }, { signal }),
    findSequences(text, signal).catch(() => NOTHING),
    findKeys(text, signal).catch(() => NOTHING),
  ]);
  const owners = [...new Set(clients.map(({ owner = "" }) => shown(owner)))].filter(owner =>
    owner.toLowerCase().includes(text.toLowerCase()),
  );
  const isExact = ({ kind, name }: Match): boolean => name === text && kind !== "key prefix";
  const all: Match[] = [
    ...names.matches.map(match => ({ ...match, to: thing(match.kind, match.name) })),
    ...sequences.matches,
    ...keys.matches,
    ...owners.slice(0, FEW).map(name => ({ kind: "client", name, to: listOf("clients", name) })),
  ];
  // The lock's view finds the right spelling of a directory or a key, and continues to its view.
  if (
    names.hasRelatedKeys &&
    !all.some(one => isExact(one) || (one.name === `/${text}` && one.kind === "key"))
  )
    all.unshift({ kind: "keys", name: text, to: thing("lock", text) });
  return {
    matches: [...all.filter(isExact), ...all.filter(match => !isExact(match))],
    more: names.more || sequences.more || keys.more || owners.length > FEW,
  };
}

/** Returns the matches for `text`, or null while they are loading. */
function useFound(text: string): Found | null {
  const [loaded, setLoaded] = useState<{ text: string; found: Found } | null>(null);
  useEffect(() => {
    if (text === "") return;
    const abort = new AbortController();
    const timer = setTimeout(() => {
      find(text, abort.signal).then(
        found => abort.signal.aborted || setLoaded({ text, found }),
        () => {},
      );
    }, TYPED_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [text]);
  return loaded?.text === text ? loaded.found : null;
}

export function Search() {
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const [hasFocus, setFocus] = useState(false);
  /** Whether Enter was pressed before the matches arrived, for example right after a paste. */
  const [isEntered, setEntered] = useState(false);
  const found = useFound(text.trim());
  const matches = found?.matches ?? null;
  useEffect(() => {
    const listen = (event: KeyboardEvent): void => {
      const isTyping = event.target instanceof Element && event.target.matches("input, textarea");
      if (event.key !== "/" || isTyping || document.querySelector("dialog[open]") !== null) return;
      event.preventDefault();
      field.current?.focus();
    };
    addEventListener("keydown", listen);
    return () => removeEventListener("keydown", listen);
  }, []);
  const open = (match: Match | undefined): void => {
    if (match === undefined) return;
    setText("");
    field.current?.blur();
    go(match.to);
  };
  useEffect(() => {
    if (!isEntered || matches === null) return;
    setEntered(false);
    open(matches[0]);
  });
  const press = (event: KeyboardEvent): void => {
    const count = matches?.length ?? 0;
    if (event.key === "Escape") setText("");
    else if (event.key === "Enter" && matches === null) setEntered(true);
    else if (event.key === "Enter") open(matches?.[chosen]);
    else if (event.key === "ArrowDown" && count > 0) setChosen((chosen + 1) % count);
    else if (event.key === "ArrowUp" && count > 0) setChosen((chosen + count - 1) % count);
    else return;
    event.preventDefault();
  };
  const isOpen = hasFocus && text.trim() !== "" && matches !== null;
  return (
    <search class="find">
      <input
        ref={field}
        type="text"
        role="combobox"
        aria-label="Find a name, a key or an owner"
        aria-expanded={isOpen}
        aria-controls="found"
        aria-activedescendant={isOpen && matches.length > 0 ? `found-${chosen}` : undefined}
        placeholder="Find a name, a key or an owner"
        autocomplete="off"
        spellcheck={false}
        maxLength={200}
        value={text}
        onInput={event => {
          setText(event.currentTarget.value);
          setChosen(0);
          setEntered(false);
          setFocus(true);
        }}
        onFocus={() => setFocus(true)}
        onBlur={() => setFocus(false)}
        onKeyDown={press}
      />
      <kbd>/</kbd>
      {isOpen && (
        <Matches matches={matches} more={found?.more === true} chosen={chosen} open={open} />
      )}
    </search>
  );
}

interface MatchesProps extends Found {
  readonly chosen: number;
  readonly open: (match: Match) => void;
}

const Matches = ({ matches, more, chosen, open }: MatchesProps) => (
  <div id="found" class="found" role="listbox" aria-label="Search results">
    {matches.length === 0 && <p class="soft">No matches.</p>}
    {matches.map((match, at) => (
      <div
        key={`${match.kind} ${String(match.name)}`}
        id={`found-${at}`}
        role="option"
        tabIndex={-1}
        aria-selected={at === chosen}
        // Use mousedown, because it fires before the field loses focus.
        onMouseDown={() => open(match)}
      >
        <span>
          <span class="name">
            <UserText text={match.name} />
          </span>
          <Description text={match.description} />
        </span>
        <span class="soft">{match.kind}</span>
      </div>
    ))}
    {more && <p class="soft">There are more matches. Type more, or filter one of the lists.</p>}
  </div>
);
