/**
 * JSON documents that resemble webhooks and mails. A repeated letter would hide what real text
 * costs: one character beyond Latin-1 changes how V8 stores and converts the whole string.
 */
import { createHash } from "node:crypto";

const DOCUMENTS = 64;
const NAMES = ["Ann Lee", "José Núñez", "Jörg Weiß", "Ольга Ким", "山田 花子", "Tom Baker"];
const WORDS = (
  "the order was shipped to your address and should arrive within three days please reply if " +
  "any item is missing or damaged we have attached an invoice for this month with payment " +
  'details thank you from our support team "urgent" we’ll café 25€ 📦'
).split(" ");

function document(seed: number, bytes: number): string {
  const events: object[] = [];
  const text = (note: string): string => JSON.stringify({ delivery: seed, events, note });
  let left = bytes - text("").length;
  for (;;) {
    const random = createHash("sha256").update(`${seed}/${events.length}`).digest();
    const event = {
      id: random.toString("hex", 0, 8),
      customer: NAMES[random.readUInt8(8) % NAMES.length],
      amount: random.readUInt16LE(9) / 100,
      paid: random.readUInt8(11) < 200,
      message: Array.from(random.subarray(12), byte => WORDS[byte % WORDS.length]).join(" "),
    };
    const size = Buffer.byteLength(JSON.stringify(event)) + (events.length === 0 ? 0 : 1);
    if (size > left) return text(".".repeat(left));
    events.push(event);
    left -= size;
  }
}

/** Returns different documents of exactly `bytes` bytes of UTF-8, the same ones in every run. */
export const documents = (bytes: number): readonly string[] =>
  Array.from({ length: DOCUMENTS }, (_, seed) => document(seed, bytes));

/** Returns a function that cycles through `values`. */
export function inTurn(values: readonly string[]): () => string {
  let next = 0;
  return () => values[next++ % values.length] as string;
}
