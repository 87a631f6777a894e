/** Three Holdfast or etcd nodes with default settings, each on its own host. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { PROGRAM, untilReady } from "../load/cluster.js";
import { isBalancer, type Trial } from "./cases.js";
import {
  addressOf,
  type Command,
  type Network,
  NODES,
  type Program,
  SERVICE_NAME,
} from "./network.js";

export const clientUrlOf = (host: number): string => `http://${addressOf(host)}:2379`;
const peerUrlOf = (host: number): string => `http://${addressOf(host)}:2380`;
/** Balancers connect with TLS, as in the manual. The observer uses the plaintext port. */
export const TLS_PORT = 2381;

/** Creates `server-ca.crt` and a certificate like the manual's. Returns the flags that use it. */
function tlsFlags(directory: string, host: number): string[] {
  const [certFile, keyFile] = [join(directory, `n${host}.crt`), join(directory, `n${host}.key`)];
  const [caFile, caKey] = [join(directory, "server-ca.crt"), join(directory, "server-ca.key")];
  const key = ["-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
  const create = (...args: string[]) =>
    execFileSync("openssl", ["req", "-x509", ...key, ...args], { stdio: "pipe" });
  if (host === NODES[0]) create("-subj", "/CN=server CA", "-out", caFile, "-keyout", caKey);
  create(
    ...["-subj", `/CN=n${host}`, "-CA", caFile, "-CAkey", caKey],
    ...["-addext", `subjectAltName=IP:${addressOf(host)},DNS:${SERVICE_NAME}`],
    ...["-out", certFile, "-keyout", keyFile],
  );
  return [`--cert-file=${certFile}`, `--key-file=${keyFile}`];
}

export async function startNodes(
  network: Network,
  { system, route, programs, directory }: Trial,
): Promise<ReadonlyMap<number, Program>> {
  const server: Command =
    system === "etcd"
      ? [programs.etcd, "--log-level=error"]
      : [process.execPath, PROGRAM, "--insecure", `--allowed-hosts=${SERVICE_NAME}`];
  const nodes = new Map<number, Program>();
  for (const host of NODES) {
    const secureUrl = isBalancer(route) ? `,https://${addressOf(host)}:${TLS_PORT}` : "";
    const node = network.start(host, [
      ...server,
      `--name=n${host}`,
      `--data-dir=${join(directory, `n${host}`)}`,
      ...(isBalancer(route) ? tlsFlags(directory, host) : []),
      `--listen-client-urls=${clientUrlOf(host)}${secureUrl}`,
      `--advertise-client-urls=${clientUrlOf(host)}`,
      `--listen-peer-urls=${peerUrlOf(host)}`,
      `--initial-advertise-peer-urls=${peerUrlOf(host)}`,
      `--initial-cluster=${NODES.map(one => `n${one}=${peerUrlOf(one)}`).join()}`,
    ]);
    node.stdout.pipe(process.stdout);
    nodes.set(host, node);
  }
  await untilReady(NODES.map(clientUrlOf));
  return nodes;
}

interface EtcdStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
  readonly raftTerm: string;
}

/** Both systems serve etcd's JSON gateway. */
export async function statusOf(host: number): Promise<{ isLeader: boolean; term: number }> {
  const request = { method: "POST", body: "{}", signal: AbortSignal.timeout(10_000) };
  const response = await fetch(`${clientUrlOf(host)}/v3/maintenance/status`, request);
  const { header, leader, raftTerm } = (await response.json()) as EtcdStatus;
  return { isLeader: leader === header.member_id, term: Number(raftTerm) };
}

export async function leaderHost(): Promise<number> {
  for (const host of NODES) if ((await statusOf(host)).isLeader) return host;
  throw new Error("the cluster has no leader before the fault; the machine may be too busy");
}
