/** The view of an election: its leader with the published value, candidates and earlier leaders. */
import { useRead } from "../live.js";
import { Card, Command, Shown } from "../parts.js";
import { commandText, type Text } from "../words.js";
import { LockActivity } from "./activity.js";
import { Holders, PAGE, Waiters } from "./lock.js";
import { PastHolders } from "./past-holders.js";
import { RelatedKeys } from "./related-keys.js";
import { DeclareButton, Explained, Title } from "./title.js";
import { Value } from "./value.js";

/** The value is a separate read, so it is shown only if both reads name the same request. */
const LeaderValue = ({ name, request }: { readonly name: Text; readonly request: Text }) => (
  <Card title="The leader's value">
    <Shown of={useRead("election.leader", { name })}>
      {({ leader }) =>
        leader === undefined || String(leader.key) !== String(request) ? (
          <p class="soft">Loading …</p>
        ) : leader.value.length === 0 ? (
          <p class="soft">The value is empty, or you do not have permission to read it.</p>
        ) : (
          <Value value={leader.value} fileName="value" />
        )
      }
    </Shown>
  </Card>
);

export const ElectionView = ({ name }: { readonly name: Text }) => (
  <>
    <Title kind="Election" list="elections" name={name}>
      <DeclareButton kind="lock" name={name} />
    </Title>
    <Explained name={name} />
    <Shown of={useRead("lock.inspect", { name, limit: PAGE })}>
      {lock => {
        const leader = lock.holders.find(({ shutForMs }) => shutForMs === undefined);
        return (
          <>
            <Holders lock={lock} isElection />
            {leader && <LeaderValue name={name} request={leader.key} />}
            <Waiters lock={lock} isElection />
            <RelatedKeys {...lock.relatedKeys} />
            <LockActivity name={name} />
            <PastHolders lock={lock} isElection />
          </>
        );
      }}
    </Shown>
    <Card title="On the command line">
      <Command text={commandText("why", name)} />
      <Command text={commandText("who", name)} />
      <Command text={commandText("yield", name)} />
    </Card>
  </>
);
