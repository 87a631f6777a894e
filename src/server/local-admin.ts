/**
 * Gives a node's operator administrator access, so that recovering from a lost password needs no
 * restart. A token is generated at each start and stored in the data directory, readable only by
 * the node's user. The token permits all operations, but only on this node. The token does not
 * weaken security, because anyone who can read it could also change the data files.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodeSecrets } from "./ports/index.js";

const FILE = "admin-token";

export const drawLocalAdminToken = (): string => `hfa_${nodeSecrets.draw()}`;

/**
 * Writes the token file. The caller must hold the lock on the data directory. Otherwise this
 * function could overwrite the token of a running node.
 */
export function writeLocalAdminToken(dataDirectory: string, token: string): void {
  const path = join(dataDirectory, FILE);
  rmSync(path, { force: true });
  writeFileSync(path, `${token}\n`, { mode: 0o600, flag: "wx" });
}
