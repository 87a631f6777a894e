/** Puts a distance between the nodes of a cluster. Clients still reach every node directly. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts, startProcess } from "../processes.js";

const RELAY = fileURLToPath(new URL("./relay.js", import.meta.url));

/**
 * Returns the peer URLs that the nodes must advertise, given the URLs on which they listen. The
 * relay runs until this process exits.
 */
export async function advertisedUrls(
  listened: readonly string[],
  roundTripMs: number,
  directory: string,
): Promise<readonly string[]> {
  if (roundTripMs === 0) return listened;
  const ports = await freePorts(listened.length);
  const routes = listened.map((url, at) => `${ports[at]}:${new URL(url).port}`);
  const words = [RELAY, String(roundTripMs / 2), ...routes];
  startProcess(process.execPath, words, join(directory, "relay.log")).unref();
  return listened.map((url, at) => url.replace(/\d+$/, String(ports[at])));
}
