/**
 * Shows a chain of blocked locks. For example, the holder of this lock may be waiting for a second
 * lock, and the holder of the second lock may be waiting for a third.
 */
import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { Age, Card, Named, Owner } from "../parts.js";
import { shown, type Text } from "../words.js";

type Client = WireResultOf<"client.list">["clients"][number];

const LONGEST = 5;

interface Props {
  readonly name: Text;
  /** The earlier locks in the chain, used to detect a cycle. */
  readonly before?: readonly string[];
}

const holds = (client: Client, name: Text): boolean =>
  client.holds.some(one => shown(one.name) === shown(name));

export function Blocking({ name, before = [] }: Props) {
  const { result } = useRead("client.list", { name, limit: 20 });
  const holder = result?.clients.find(one => holds(one, name) && one.waits.length > 0);
  // Tasks that share a lease may take turns at a lock, so a wait for the same lock blocks nothing.
  const next = holder?.waits.find(
    one => (one.kind === "lock" || one.kind === "election") && shown(one.name) !== shown(name),
  );
  if (holder === undefined || next === undefined) return null;
  const passed = [...before, shown(name)];
  const isCircle = passed.includes(shown(next.name));
  const step = (
    <>
      <li>
        <Named kind="lock" name={name} /> is held by <Owner owner={holder.owner} />, which waits for{" "}
        <Named kind={next.kind} name={next.name} />
        {next.sinceMs !== undefined && (
          <span class="soft">
            {" "}
            for <Age ms={next.sinceMs} />
          </span>
        )}
      </li>
      {!isCircle && passed.length < LONGEST && <Blocking name={next.name} before={passed} />}
    </>
  );
  return before.length > 0 ? (
    step
  ) : (
    <Card title="Blocked by">
      <ol class="chain">{step}</ol>
    </Card>
  );
}
