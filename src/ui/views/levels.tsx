/** The items and the longest wait of each priority. */
import type { WireResultOf } from "holdfast-protocol";
import { Age, Card } from "../parts.js";
import { capitalized, numberText } from "../words.js";
import { ITEM_STATES } from "./items.js";

const STATES = Object.keys(ITEM_STATES) as (keyof typeof ITEM_STATES)[];

export const Levels = ({ queue }: { readonly queue: WireResultOf<"queue.inspect"> }) => (
  <Card title="Priorities">
    <p class="soft">
      {queue.settings.priorityLabel === undefined ? (
        "Priorities are turned off."
      ) : (
        <>
          Label: <code>{queue.settings.priorityLabel}</code>
        </>
      )}
    </p>
    <table>
      <thead>
        <tr>
          <th>Priority</th>
          {STATES.map(state => (
            <th key={state} class="n">
              {capitalized(ITEM_STATES[state])}
            </th>
          ))}
          <th class="n">Longest wait</th>
        </tr>
      </thead>
      <tbody>
        {Object.entries(queue.priorities ?? {}).map(([priority, level]) => (
          <tr key={priority}>
            <td data-label="">{priority}</td>
            {STATES.map(state => (
              <td key={state} class="n" data-label={ITEM_STATES[state]}>
                {numberText(level[state])}
              </td>
            ))}
            <td class="n" data-label="Longest wait">
              {level.waitingMs !== undefined ? (
                <Age ms={level.waitingMs} />
              ) : (
                // A wait does not count while a tenant's limit, pause or delay explains it.
                level.ready + level.blocked > 0 && <span class="warn">held by limits</span>
              )}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  </Card>
);
