/** Components that all lists share: a header with a filter, and pagination. */

import { HERE } from "../namespace.js";
import { Link, UserText } from "../parts.js";
import { go, type List, type ListPlace, listOf, place } from "../route.js";
import { numberText, type Text } from "../words.js";

interface HeadProps {
  readonly view: List;
  readonly title: string;
  readonly hint?: string;
  readonly search?: string;
  /** The placeholder of the filter field. */
  readonly filter?: string;
}

export const ListHead = ({ view, title, hint, search, filter = "Filter by name" }: HeadProps) => (
  <div class="row head">
    <div>
      <h1>{title}</h1>
      {hint !== undefined && <p class="soft">{hint}</p>}
    </div>
    {search !== undefined && (
      <input
        type="search"
        aria-label={filter}
        placeholder={filter}
        value={search}
        maxLength={200}
        onInput={event =>
          go({ ...place.value, ...listOf(view, event.currentTarget.value), after: "" }, true)
        }
      />
    )}
  </div>
);

interface PagerProps {
  readonly view: List;
  readonly search: string;
  readonly skip: number;
  /** The page size. The last page may be shorter, or empty if entries have since been removed. */
  readonly size: number;
  readonly shown: number;
  readonly more: boolean;
  readonly total?: number | undefined;
}

export const Pager = ({ view, search, skip, size, shown, more, total }: PagerProps) =>
  skip === 0 && !more ? null : (
    <div class="row pager">
      <span class="soft">
        {shown > 0 ? `${numberText(skip + 1)} to ${numberText(skip + shown)}` : "None"}
        {total !== undefined && ` of ${numberText(total)}`}
      </span>
      <span class="buttons">
        {skip > 0 && <Link to={listOf(view, search, Math.max(0, skip - size))}>Back</Link>}
        {more && <Link to={listOf(view, search, skip + size)}>Next</Link>}
      </span>
    </div>
  );

interface NamePagerProps {
  readonly at: ListPlace;
  /** The last name on this page, if there is another page. */
  readonly next: Text | undefined;
}

/** Pagination for a list that the node can only continue after a name. */
export const NamePager = ({ at, next }: NamePagerProps) =>
  !at.after && next === undefined ? null : (
    <div class="row pager">
      <span class="soft">
        {at.after ? (
          <>
            After <UserText text={at.after} />
          </>
        ) : (
          "First page"
        )}
      </span>
      <span class="buttons">
        {at.after && <Link to={{ ...at, after: "" }}>First</Link>}
        {next !== undefined && <Link to={{ ...at, after: next }}>Next</Link>}
      </span>
    </div>
  );

/** Returns the parameters that select a page of a list that is filtered by prefix. */
export const rangeOf = ({ search, after }: ListPlace) => ({
  ...(search === "" ? {} : { prefix: search }),
  ...(after ? { after } : {}),
});

/** Returns the text for a page without entries. */
export const emptyText = ({ search, after }: ListPlace, noun: string): string => {
  if (after) return `No more ${noun}.`;
  return search === "" ? `There are no ${noun}${HERE}.` : `No matching ${noun}.`;
};

/** Shows a note if a list without pagination has been truncated. */
export const More = ({ more }: { readonly more: boolean }) =>
  more ? <p class="soft">The list is truncated. Use the filter to narrow it.</p> : null;

interface ShowMoreProps {
  readonly shown: number;
  /** The size of the whole list, with its noun. */
  readonly total: string;
  /** Null if the list cannot be extended further. */
  readonly onMore: (() => void) | null;
}

/** The footer of a list that shows only its worst entries. */
export const ShowMore = ({ shown, total, onMore }: ShowMoreProps) => (
  <div class="row pager">
    <span class="soft">
      {shown} of {total}
    </span>
    {onMore !== null && (
      <button type="button" onClick={onMore}>
        Show more
      </button>
    )}
  </div>
);
