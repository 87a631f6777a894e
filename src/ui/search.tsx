/** The search field for locks, queues, jobs, sequences, keys and clients. Pressing `/` focuses it. */
import type { WireResultOf } from "holdfast-protocol";
import { useEffect, useRef, useState } from "preact/hooks";
import { hasLeader, hf } from "./connection.js";
import { Description, UserText } from "./parts.js";
import { go, listOf, thing } from "./route.js";
import { asText, shown } from "./words.js";

type Match =
  | WireResultOf<"diagnosis.find">["matches"][number]
  | { readonly kind: "client" | "sequence" | "key"; readonly name: string };

const TYPED_MS = 120;
const SEQUENCES_WITHIN_MS = 1_000;

/** Only this read needs a leader, so its failure must not delay or hide the other matches. */
async function findSequences(prefix: string, signal: AbortSignal): Promise<readonly Match[]> {
  if (!hasLeader.peek()) return [];
  try {
    const options = { signal, timeoutMs: SEQUENCES_WITHIN_MS };
    const { sequences } = await hf().call(
      "sequence.list",
      { prefix, limit: 4, onlyVisible: true },
      options,
    );
    return sequences.map(({ name }) => ({ kind: "sequence", name: asText(name) }));
  } catch {
    return [];
  }
}

/** Finds names, followed by the owners of clients. */
async function find(text: string, signal: AbortSignal): Promise<readonly Match[]> {
  const [{ matches, hasRelatedKeys }, { clients }, sequences] = await Promise.all([
    hf().call("diagnosis.find", { text, limit: 8 }, { signal }),
    hf().call("client.list", { search: text, limit: 20 }, { signal }),
    findSequences(text, signal),
  ]);
  const owners = [...new Set(clients.map(({ owner = "" }) => shown(owner)))];
  const named = owners.filter(owner => owner.toLowerCase().includes(text.toLowerCase()));
  return [
    ...(hasRelatedKeys && !matches.some(({ name }) => name === text)
      ? [{ kind: "key", name: text } as const]
      : []),
    ...matches,
    ...sequences,
    ...named.slice(0, 4).map(name => ({ kind: "client", name }) as const),
  ];
}

/** Returns the matches for `text`, or null while they are loading. */
function useMatches(text: string): readonly Match[] | null {
  const [loaded, setLoaded] = useState<{ text: string; matches: readonly Match[] } | null>(null);
  useEffect(() => {
    if (text === "") return;
    const abort = new AbortController();
    const timer = setTimeout(() => {
      find(text, abort.signal).then(
        matches => setLoaded({ text, matches }),
        () => {},
      );
    }, TYPED_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [text]);
  return loaded?.text === text ? loaded.matches : null;
}

export function Search() {
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const [hasFocus, setFocus] = useState(false);
  /** Whether Enter was pressed before the matches arrived, for example right after a paste. */
  const [isEntered, setEntered] = useState(false);
  const matches = useMatches(text.trim());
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
    if (match.kind === "client") go(listOf("clients", match.name));
    else if (match.kind === "sequence") go(listOf("sequences", match.name));
    else go(thing(match.kind, match.name));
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
        aria-label="Find a name or an owner"
        aria-expanded={isOpen}
        aria-controls="found"
        aria-activedescendant={isOpen && matches.length > 0 ? `found-${chosen}` : undefined}
        placeholder="Find a name or an owner"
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
      {isOpen && <Matches matches={matches} chosen={chosen} open={open} />}
    </search>
  );
}

interface MatchesProps {
  readonly matches: readonly Match[];
  readonly chosen: number;
  readonly open: (match: Match) => void;
}

const Matches = ({ matches, chosen, open }: MatchesProps) => (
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
          {match.kind === "job" && <Description text={match.description} />}
        </span>
        <span class="soft">{match.kind}</span>
      </div>
    ))}
  </div>
);
