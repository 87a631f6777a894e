/**
 * Shows the node's chain of waits. For example, the holder of this lock may be waiting for a second
 * lock, and the holder of the second lock may be waiting for a third.
 */

import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { isInNamespace } from "../namespace.js";
import { Age, Card, Named, Owner, Shown } from "../parts.js";
import { shown, type Text } from "../words.js";

type Blocker = NonNullable<WireResultOf<"diagnosis.explain">["blockers"]>[number];

const Step = ({ name, owner, waitsFor }: Blocker) => (
  <li>
    <Named kind="lock" name={name} /> is held by <Owner owner={owner} />, which waits for{" "}
    {waitsFor === undefined ? (
      `a lock that ${isInNamespace ? "is outside this namespace, or that " : ""}you do not have permission to see`
    ) : (
      <>
        <Named kind={waitsFor.kind} name={waitsFor.name} />{" "}
        <span class="soft">
          for <Age ms={waitsFor.waitingMs} />
        </span>
      </>
    )}
  </li>
);

export function Blocking({ name }: { readonly name: Text }) {
  const reading = useRead("diagnosis.explain", { name });
  if (reading.result?.blockers === undefined) return null;
  return (
    <Card title="The holder is also waiting">
      <Shown of={reading}>
        {({ blockers = [] }) => (
          <ol class="chain">
            {blockers.map(step => (
              <Step key={shown(step.name)} {...step} />
            ))}
          </ol>
        )}
      </Shown>
    </Card>
  );
}
