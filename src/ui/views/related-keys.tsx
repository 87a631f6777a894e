/** The key, or the directory of sequenced keys, that has the name of a lock. */
import type { WireResultOf } from "holdfast-protocol";
import { Card, Named, Rest, UserText } from "../parts.js";
import { countText } from "../words.js";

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
          <td data-label="" class="name">
            {position && <span class="soft place">{position}</span>} <UserText text={key} />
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

export const RelatedKeys = ({ exact, sequenced }: Related) => (
  <>
    {exact && (
      <Card title="Key">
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
    {sequenced && (
      <Card
        title={`${sequenced.more ? "At least " : ""}${countText(sequenced.count, "sequenced key")}`}
      >
        <KeyTable rows={sequenced.first} />
        <p class="soft">
          <code>holdfast lock</code> does not wait for these keys.
        </p>
      </Card>
    )}
  </>
);
