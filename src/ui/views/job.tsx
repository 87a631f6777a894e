/** The runs of one scheduled job, newest first. */
import { formatDuration } from "holdfast-protocol";
import { useRead } from "../live.js";
import { Card, Command, Empty, Owner, Shown, UserText } from "../parts.js";
import { commandText, slotText, type Text } from "../words.js";
import { STATES } from "./jobs.js";
import { Explained, Title } from "./title.js";

export function JobView({ name }: { readonly name: Text }) {
  const runs = useRead("slot.list", { job: name, limit: 50 });
  return (
    <>
      <Title kind="Job" list="jobs" name={name} />
      <Explained name={name} />
      <Card title="Runs">
        <Shown of={runs}>
          {({ runs: found }) =>
            found.length === 0 ? (
              <Empty>No runs of this job are recorded.</Empty>
            ) : (
              <table>
                <thead>
                  <tr>
                    <th>Scheduled for</th>
                    <th>State</th>
                    <th>Run by</th>
                    <th class="n">Duration</th>
                  </tr>
                </thead>
                <tbody>
                  {found.map(({ slot, state, owner, note, progress, heldMs }) => (
                    <tr key={slot}>
                      <td data-label="">{slotText(slot)}</td>
                      <td data-label="State">
                        <span class={STATES[state][1]}>{state}</span>
                        {(note ?? progress) !== undefined && (
                          <div class="soft">
                            <UserText text={note ?? progress ?? ""} />
                          </div>
                        )}
                      </td>
                      <td data-label="Run by">
                        <Owner owner={owner} />
                      </td>
                      <td class="n" data-label="Duration">
                        {heldMs === undefined ? "–" : formatDuration(heldMs)}
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            )
          }
        </Shown>
      </Card>
      <Card title="On the command line">
        <Command text={commandText("why", name)} />
        <Command text={commandText("runs", name)} />
      </Card>
    </>
  );
}
