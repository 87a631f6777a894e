/** Selects the view for the current route. */
import { type Place, urlOf } from "./route.js";
import { ClientsView } from "./views/clients.js";
import { ElectionView } from "./views/election.js";
import { ElectionsView } from "./views/elections.js";
import { GroupView } from "./views/groups.js";
import { ItemView } from "./views/item.js";
import { JobView } from "./views/job.js";
import { JobsView } from "./views/jobs.js";
import { KeyView } from "./views/key.js";
import { KeysView } from "./views/keys.js";
import { LockView } from "./views/lock.js";
import { LocksView } from "./views/locks.js";
import { MembersView } from "./views/members.js";
import { Overview } from "./views/overview.js";
import { QueueView } from "./views/queue.js";
import { QueuesView } from "./views/queues.js";
import { SequencesView } from "./views/sequences.js";
import { SetView } from "./views/set.js";
import { SetsView } from "./views/sets.js";
import { TenantView } from "./views/tenant.js";
import { shown } from "./words.js";

export function View({ place }: { readonly place: Place }) {
  switch (place.view) {
    case "overview":
      return <Overview />;
    case "lock":
      return <LockView key={shown(place.name)} name={place.name} />;
    case "election":
      return <ElectionView key={urlOf(place)} name={place.name} />;
    case "key":
      return <KeyView key={urlOf(place)} name={place.name} />;
    case "queue":
      if (place.item !== undefined)
        return <ItemView key={urlOf(place)} name={place.name} id={place.item} />;
      if (place.tenant)
        return <TenantView key={urlOf(place)} queue={place.name} tenant={place.tenant} />;
      if (place.group)
        return <GroupView key={urlOf(place)} name={place.name} group={place.group} />;
      return <QueueView key={shown(place.name)} {...place} />;
    case "job":
      return <JobView key={shown(place.name)} name={place.name} />;
    case "set":
      return <SetView key={shown(place.name)} name={place.name} />;
    case "sets":
      return <SetsView {...place} />;
    case "sequences":
      return <SequencesView {...place} />;
    case "locks":
      return <LocksView {...place} />;
    case "queues":
      return <QueuesView {...place} />;
    case "jobs":
      return <JobsView {...place} />;
    case "elections":
      return <ElectionsView {...place} />;
    case "clients":
      return <ClientsView {...place} />;
    case "members":
      return <MembersView />;
    case "keys":
      return <KeysView {...place} />;
  }
}
