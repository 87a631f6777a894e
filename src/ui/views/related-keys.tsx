/**
 * The key, or the directory of sequenced keys, that has the name of a lock. The node reports only
 * keys that the user may read, so each key links to its value.
 */
import type { WireResultOf } from "holdfast-protocol";
import { Card, Link, Named, Rest, UserText } from "../parts.js";
import { listOf } from "../route.js";
import { asText, countText } from "../words.js";

type Related = NonNullable<WireResultOf<"lock.inspect">["relatedKeys"]>;
type Row = NonNullable<Related["exact"]> & { readonly position?: number };

const KeyTable = ({ rows }: { readonly rows: readonly Row[] }) => (
  <table>
    <thead>
      <tr>
        <th>Key</th>
        <th>Lease</th>
        <th class="n">Expires in</th>
      </tr>
    </thead>
    <tbody>
      {rows.map(({ key, position, lease, owner, remainingMs }) => (
        <tr key={String(key)}>
          <td data-label="">
            {position && <span class="soft place">{position}</span>} <Named kind="key" name={key} />
          </td>
          <td data-label="Lease">
            {lease ?? "none"} {owner && <UserText text={owner} />}
          </td>
          <td class="n" data-label="Expires in">
            {remainingMs === undefined ? "–" : <Rest ms={remainingMs} />}
          </td>
        </tr>
      ))}
    </tbody>
  </table>
);

export function SequencedKeys({ name, first, count, more }: NonNullable<Related["sequenced"]>) {
  return (
    <Card title={`In use: ${more ? "at least " : ""}${countText(count, "sequenced key")} in line`}>
      <KeyTable rows={first} />
      {(more || count > first.length) && (
        <div class="row pager">
          <span class="soft">The first {first.length} are shown.</span>
          <Link to={listOf("keys", `${asText(name)}/`)}>All keys</Link>
        </div>
      )}
      <p class="soft">
        <code>holdfast lock</code> does not wait for these keys.
      </p>
    </Card>
  );
}

export const RelatedKeys = ({ exact, sequenced }: Related) => (
  <>
    {exact && (
      <Card title="A key has the same name">
        <KeyTable rows={[exact]} />
        {exact.requestFor ? (
          <p class="soft">
            This key is a request for the lock <Named kind="lock" name={exact.requestFor.name} />.
          </p>
        ) : (
          <p class="soft">
            <code>holdfast lock</code> does not wait for this key.
          </p>
        )}
      </Card>
    )}
    {sequenced && <SequencedKeys {...sequenced} />}
  </>
);
