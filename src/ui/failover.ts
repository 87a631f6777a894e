/**
 * Decides which other nodes the web UI may use. The members advertise their own addresses, and in
 * the browser's network such an address may belong to another machine or to another cluster.
 */
import { judgeAddress } from "holdfast-client";
import { PROTOCOL_VERSION, type WelcomeMessage } from "holdfast-protocol";

const WELCOME_WITHIN_MS = 2_000;
/** A page cannot tell which CAs the browser trusts, so TLS does not identify the cluster. */
const TLS = { hasCertificate: false, identifiesCluster: false };

/**
 * Applies the clients' rules for discovery to `url`, with the page's node `own` as the only
 * configured endpoint. With a token or a password, only the page's own host is allowed.
 */
export function mayDial(url: string, own: string, hasSecret: boolean): boolean {
  const via = own.replace(/^http/, "ws");
  const rules = { configured: [via], patterns: [], hasSecret, tls: TLS };
  return typeof judgeAddress(url, via, rules) !== "string";
}

/**
 * Returns the cluster ID of the node at a WebSocket URL, or null if no node responds. The hello
 * contains no credentials.
 */
export function clusterIdAt(socketUrl: string): Promise<string | null> {
  return new Promise(resolve => {
    const socket = new WebSocket(socketUrl);
    const finish = (clusterId: string | null): void => {
      clearTimeout(timer);
      socket.close();
      resolve(clusterId);
    };
    const timer = setTimeout(finish, WELCOME_WITHIN_MS, null);
    socket.onopen = () => socket.send(JSON.stringify([{ hello: { v: PROTOCOL_VERSION } }]));
    socket.onmessage = ({ data }) => finish(clusterIdIn(data));
    socket.onclose = () => finish(null);
  });
}

function clusterIdIn(frame: string): string | null {
  try {
    const [{ welcome }] = JSON.parse(frame) as [WelcomeMessage];
    return welcome.clusterId;
  } catch {
    // Another program listens at this address.
    return null;
  }
}
