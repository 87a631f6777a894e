/**
 * Names are compared as bytes, but some letters have two encodings. macOS writes é in file names as
 * an e and a combining accent, while keyboards produce a single character. Two such names look the
 * same but identify different locks.
 */
import type { Client } from "holdfast-client";
import { printable } from "./table.js";

const FORMS = [
  ["NFC", "composed"],
  ["NFD", "decomposed"],
] as const;

/** Names a lock in use that looks like `name`; "" if there is none. */
export async function describeLookalike(client: Client, name: string): Promise<string> {
  for (const [form, called] of FORMS) {
    const twin = name.normalize(form);
    if (twin === name) continue;
    const { holderCount, waiterCount } = await client.lock(twin).inspect();
    if (holderCount + waiterCount === 0) continue;
    return (
      `another lock looks like ${printable(name)} and is in use: its letters are ${called}. ` +
      "Names are compared byte by byte"
    );
  }
  return "";
}
