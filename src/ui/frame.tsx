/** The frame around each view: cluster status, search and navigation. */

import type { WireResultOf } from "holdfast-protocol";
import { useEffect, useRef } from "preact/hooks";
import { access } from "./access.js";
import { isUnlocked, proposed, setUnlocked } from "./actions/action.js";
import { ActionDialog } from "./actions/dialog.js";
import {
  hasLeader,
  knowMembers,
  logins,
  needsLogin,
  nodeRoot,
  others,
  trouble,
} from "./connection.js";
import { useRead } from "./live.js";
import { Login } from "./login.js";
import { isInNamespace, NAMESPACE, PATH } from "./namespace.js";
import { Link, NamespaceLine, notice, UserText } from "./parts.js";
import { LISTS, type List, listOf, OVERVIEW, place } from "./route.js";
import { Search } from "./search.js";
import { loggedIn, logout } from "./session.js";
import { View } from "./view.js";
import { OutputDialog } from "./views/output.js";
import { RestoreNotice } from "./views/restore.js";
import { shown } from "./words.js";

type Cluster = WireResultOf<"diagnosis.list">["cluster"];

const TITLE = isInNamespace ? `${NAMESPACE} · Holdfast` : "Holdfast";

const LABELS: Readonly<Record<List, string>> = {
  locks: "Locks",
  queues: "Queues",
  jobs: "Jobs",
  sets: "Partitions",
  sequences: "Sequences",
  elections: "Elections",
  clients: "Clients",
  members: "Members",
  keys: "Keys",
};

/** Returns the color and text of the cluster status line. */
function stateOf({ voters, reachable, spare, hasLeader }: Cluster): readonly [string, string] {
  const members = voters === 1 ? "1 member" : `${reachable} of ${voters} members`;
  if (!hasLeader) return ["bad", `${members} · no leader, writes are unavailable`];
  if (voters === 1) return ["ok", "1 member is healthy"];
  if (spare === 0) return ["warn", `${members} healthy · cannot tolerate another failure`];
  return reachable < voters
    ? ["warn", `${members} healthy`]
    : ["ok", `All ${voters} members are healthy`];
}

function ClusterLine() {
  const { result, error } = useRead("diagnosis.list", {});
  const status = useRead("cluster.status", {}).result;
  useEffect(() => {
    if (status === null) return;
    const urls = status.members.flatMap(({ clientUrls }) => clientUrls);
    knowMembers(status.clusterId, urls);
  }, [status]);
  useEffect(() => {
    hasLeader.value = result?.cluster.hasLeader ?? status?.leader !== undefined;
  }, [result, status]);
  const unknown =
    error?.code === "INTERNAL" ? ["bad", "the diagnosis has failed"] : ["", "connecting …"];
  const connected = result === null ? unknown : stateOf(result.cluster);
  const [color, text] = trouble.value === null ? connected : ["bad", "not connected"];
  return (
    <Link to={listOf("members")} class="state">
      <span class={`dot ${color}`} />
      <span role="status">{text}</span>
    </Link>
  );
}

/** The web UI does not send a login to another host, so the user may have to open that host. */
const Trouble = () =>
  trouble.value === null ? null : (
    <p class="card warning" role="alert">
      {trouble.value}
      {others.value.length > 0 && " You can open the web UI of another member:"}
      {others.value.map(url => (
        <a key={url} href={`${url}${PATH}/ui${location.search}`}>
          {url}
        </a>
      ))}
    </p>
  );

const Lock = () => (
  <button
    type="button"
    class={isUnlocked.value ? "quiet danger" : "quiet"}
    aria-pressed={isUnlocked.value}
    title={isUnlocked.value ? "Return to read-only mode" : "Allow changes for 15 minutes"}
    onClick={() => setUnlocked(!isUnlocked.value)}
  >
    {isUnlocked.value ? "Changes allowed" : "Read only"}
  </button>
);

const User = () =>
  loggedIn.value === null ? null : (
    <span class="user">
      <UserText text={access.value.user ?? loggedIn.value} />
      <button type="button" class="quiet" onClick={logout}>
        Log out
      </button>
    </span>
  );

const Lists = ({ view }: { readonly view: string }) => (
  <nav aria-label="Lists">
    <Link to={OVERVIEW} isCurrent={view === "overview"}>
      Overview
    </Link>
    {LISTS.map(list => (
      <Link key={list} to={listOf(list)} isCurrent={list === view || list === `${view}s`}>
        {LABELS[list]}
      </Link>
    ))}
    <a href={`${nodeRoot.value}docs/`}>Manual</a>
  </nav>
);

logins.subscribe(() => {
  document.title = TITLE;
  setUnlocked(false);
  proposed.value = null;
  notice.value = "";
});

/** The key discards the state of all components when the user changes. */
export const App = () => (needsLogin.value ? <Login /> : <Frame key={logins.value} />);

function Frame() {
  const here = place.value;
  const { result, error } = useRead("diagnosis.list", {});
  const problems = result?.findings.filter(({ severity }) => severity !== "notice") ?? [];
  const count = error?.code === "INTERNAL" ? "?" : problems.length;
  useEffect(() => {
    document.title = `${count !== 0 ? `(${count}) ` : ""}${"name" in here ? shown(here.name) : here.view === "overview" ? "Overview" : LABELS[here.view]} · ${TITLE}`;
  }, [here, count]);
  // Move the focus to the new view, so that a screen reader does not start again at the top.
  const main = useRef<HTMLElement>(null);
  const first = useRef(here);
  useEffect(() => {
    if (here !== first.current && !document.activeElement?.matches("input, .tabs a"))
      main.current?.focus({ preventScroll: true });
  }, [here]);
  return (
    <>
      <header>
        <Link to={OVERVIEW} class="brand">
          Holdfast
        </Link>
        <ClusterLine />
        <Search />
        <Lock />
        <User />
        <NamespaceLine />
      </header>
      <div class="frame">
        <Lists view={here.view} />
        <main ref={main} tabIndex={-1}>
          <Trouble />
          <RestoreNotice />
          <View place={here} />
        </main>
      </div>
      <ActionDialog />
      <OutputDialog />
      <div class="toast" role="status">
        {notice.value !== "" && <p>{notice.value}</p>}
      </div>
    </>
  );
}
