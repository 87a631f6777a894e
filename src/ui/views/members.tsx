/** Lists the cluster's members and their problems. */
import { isOfCluster } from "../actions/diagnosis-actions.js";
import { useRead } from "../live.js";
import { Card, Command, Shown, UserText } from "../parts.js";
import { Findings } from "./findings.js";
import { ListHead } from "./list.js";

const ROLES = {
  voter: "voter",
  learner: "learner",
  leaving: "leaving",
  standby: "standby",
} as const;

export function MembersView() {
  const status = useRead("cluster.status", {});
  const diagnosis = useRead("diagnosis.list", {});
  const stateOf = (id: string) =>
    diagnosis.result?.unreachable?.includes(id) === true ? (
      <span class="bad">unreachable</span>
    ) : (
      diagnosis.result !== null && "reachable"
    );
  return (
    <>
      <ListHead view="members" title="Members" />
      <Shown of={diagnosis}>
        {({ findings }) => {
          const own = findings.filter(({ kind }) => isOfCluster(kind));
          return (
            own.length > 0 && (
              <div class="card">
                <Findings findings={own} />
              </div>
            )
          );
        }}
      </Shown>
      <div class="card">
        <Shown of={status}>
          {({ members, leader, nodeId, version, clusterId, isUpgradePending }) => (
            <>
              <table>
                <thead>
                  <tr>
                    <th>Member</th>
                    <th>State</th>
                    <th>Role</th>
                    <th>Client URLs</th>
                  </tr>
                </thead>
                <tbody>
                  {members.map(({ id, name, role, standby, clientUrls }) => (
                    <tr key={id}>
                      <td data-label="">
                        <strong>
                          <UserText text={name} />
                        </strong>
                        {id === nodeId && <span class="soft"> (connected)</span>}
                      </td>
                      <td data-label="State">{stateOf(id)}</td>
                      <td data-label="Role">
                        {id === leader ? "leader" : ROLES[standby === true ? "standby" : role]}
                      </td>
                      <td data-label="Client URLs">
                        {clientUrls.length === 0 && <span class="soft">unknown</span>}
                        {clientUrls.map(url => (
                          <div key={url}>
                            <code>{url}</code>
                          </div>
                        ))}
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
              {isUpgradePending === true && (
                <p>
                  The upgrade is not finalized yet, so it can be rolled back. See{" "}
                  <code>holdfast upgrade status</code>.
                </p>
              )}
              <p class="soft">
                Cluster <code>{clusterId}</code>, version {version}.{" "}
                <a href="ui/licenses">Third-party licences</a>
              </p>
            </>
          )}
        </Shown>
      </div>
      <Card title="On the command line">
        <Command text="holdfast status" />
      </Card>
    </>
  );
}
