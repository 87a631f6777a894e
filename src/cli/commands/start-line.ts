/** Builds the command line that starts a newly added member. `member add` prints it. */
import type { ClusterMembers } from "holdfast-client";
import { CLIENT_PORT } from "holdfast-protocol";

type Member = ClusterMembers["members"][number];

const hostOf = (url: string): string => new URL(url).hostname;
const isLoopback = (url: string): boolean =>
  /^(?:localhost|127\.[0-9.]+|\[::1\])$/.test(hostOf(url));

/**
 * Returns the start command as an argument list. If `clientUrls` is empty, the command uses the
 * default client port on the member's peer host. The data directory and the cluster token are
 * omitted, because only the operator knows them.
 */
export function startLine(
  members: readonly Member[],
  { name, peerUrls }: Pick<Member, "name" | "peerUrls">,
  clientUrls: readonly string[],
): readonly string[] {
  const cluster = members.flatMap(one => one.peerUrls.map(url => `${one.name}=${url}`)).sort();
  const clients =
    clientUrls.length > 0 ? clientUrls : [`http://${hostOf(peerUrls[0] ?? "")}:${CLIENT_PORT}`];
  const isOpen = ![...peerUrls, ...clients].every(isLoopback);
  return [
    "holdfast",
    "serve",
    ...["--name", name],
    ...["--initial-cluster-state", "existing"],
    ...["--initial-cluster", cluster.join(",")],
    ...["--listen-peer-urls", peerUrls.join(",")],
    ...["--listen-client-urls", clients.join(",")],
    ...(isOpen ? ["--insecure"] : []),
  ];
}
