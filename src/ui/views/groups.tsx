/** The worst groups of a queue, and the view of one group. */

import type { QueueGroup } from "holdfast-client";
import { useState } from "preact/hooks";
import { ActionButton } from "../actions/dialog.js";
import { deleteGroup, mayWork } from "../actions/queue-actions.js";
import { Age, Card, Empty, Named, Owner, Rest, Shown, UserText } from "../parts.js";
import { go } from "../route.js";
import { useSlowRead } from "../slow-read.js";
import { asText, countText, numberText, type Text } from "../words.js";
import { GroupLink, ItemLink, Items } from "./items.js";
import { ShowMore } from "./list.js";

const FEW = 10;
const MANY = 200;

const STATES: Readonly<Record<QueueGroup["state"], readonly [label: string, style: string]>> = {
  blocked: ["blocked", "bad"],
  retrying: ["retrying", "warn"],
  claimed: ["in progress", ""],
  ready: ["ready", ""],
  idle: ["idle", "soft"],
};

function GroupRow({ name, group }: { readonly name: string; readonly group: QueueGroup }) {
  const [label, style] = STATES[group.state];
  return (
    <tr>
      <td data-label="">
        <GroupLink name={name} group={group.group} />
        {group.error !== undefined && (
          <div class="bad">
            <UserText text={group.error} />
          </div>
        )}
      </td>
      <td data-label="State">
        <span class={style}>
          {label}
          {group.dueInMs !== undefined && (
            <>
              {" "}
              in <Rest ms={group.dueInMs} />
            </>
          )}
        </span>
        {group.itemId !== undefined && (
          <span class="soft">
            , item <ItemLink name={name} id={group.itemId} />
          </span>
        )}
        {group.owner !== undefined && (
          <div class="soft">
            <Owner owner={group.owner} />
          </div>
        )}
      </td>
      <td class="n" data-label="Backlog">
        {numberText(group.backlog)}
      </td>
      <td class={group.dead > 0 ? "n bad" : "n void"} data-label="Dead">
        {numberText(group.dead)}
      </td>
      <td class="n" data-label="Age">
        {group.ageMs === undefined ? "–" : <Age ms={group.ageMs} />}
      </td>
    </tr>
  );
}

const GroupTable = ({
  name,
  groups,
}: {
  readonly name: string;
  readonly groups: readonly QueueGroup[];
}) => (
  <table>
    <thead>
      <tr>
        <th>Group</th>
        <th>State</th>
        <th class="n">Backlog</th>
        <th class="n">Dead</th>
        <th class="n">Age</th>
      </tr>
    </thead>
    <tbody>
      {groups.map(group => (
        <GroupRow key={group.group} name={name} group={group} />
      ))}
    </tbody>
  </table>
);

const FindGroup = ({ name }: { readonly name: string }) => (
  <input
    type="search"
    aria-label="Open a group by name"
    placeholder="Open a group by name"
    maxLength={256}
    onKeyDown={({ key, currentTarget: { value: group } }) => {
      if (key === "Enter" && group !== "") go({ view: "queue", name, group });
    }}
  />
);

export function Groups({ name }: { readonly name: string }) {
  const [limit, setLimit] = useState(FEW);
  const reading = useSlowRead("queue.groups", { name, limit });
  return (
    <Card title="Groups, worst first" aside={<FindGroup name={name} />}>
      <Shown of={reading}>
        {({ groups, total }) => (
          <>
            {total === 0 ? (
              <Empty>No group has a backlog or dead items.</Empty>
            ) : (
              <GroupTable name={name} groups={groups} />
            )}
            {total > groups.length && (
              <ShowMore
                shown={groups.length}
                total={countText(total, "group")}
                onMore={limit === FEW ? () => setLimit(MANY) : null}
              />
            )}
          </>
        )}
      </Shown>
    </Card>
  );
}

export function GroupView({ name: queue, group }: { readonly name: Text; readonly group: string }) {
  const name = asText(queue);
  const reading = useSlowRead("queue.groups", { name, group });
  const { backlog = 0, dead = 0 } = reading.result?.groups[0] ?? {};
  return (
    <>
      <div class="row head">
        <div>
          <p class="soft">
            Group of the queue <Named kind="queue" name={name} />
          </p>
          <h1>
            <UserText text={group} />
          </h1>
        </div>
        {mayWork(name) && (
          <ActionButton
            label="Delete the group's items…"
            action={deleteGroup(name, group, backlog + dead)}
          />
        )}
      </div>
      <div class="card">
        <Shown of={reading}>
          {({ groups }) =>
            groups.length === 0 ? (
              <Empty>The group has no backlog and no dead items.</Empty>
            ) : (
              <GroupTable name={name} groups={groups} />
            )
          }
        </Shown>
      </div>
      {dead > 0 && <Items title="Dead items" name={name} group={group} state="dead" count={dead} />}
      <Items title="All items" name={name} group={group} />
    </>
  );
}
