/**
 * Implements the Secrets port with node:crypto. Passwords are hashed with scrypt, which
 * deliberately takes 32 MiB of memory and a fraction of a second of CPU time. Hashing runs in
 * libuv's thread pool, which also syncs files. Only one hash is computed at a time, so that hashing
 * cannot occupy all threads and delay the syncs.
 */
import { createHash, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import type { Secrets } from "../../base/ports.js";

/**
 * The scrypt cost is 2^15 blocks of 1 KiB with three passes, which is the minimum that OWASP
 * recommends.
 */
const COST = { N: 2 ** 15, r: 8, p: 3 };
const KEY_BYTES = 32;
const FORM = /^scrypt\$(\d+)\$(\d+)\$(\d+)\$([\w+/=]+)\$([\w+/=]+)$/;

type Cost = typeof COST;

const waiting: (() => void)[] = [];

/** Runs tasks one at a time. Each task must call `over` once when it finishes. */
function oneAtATime(task: (over: () => void) => void): void {
  const run = (): void =>
    task(() => {
      waiting.shift();
      waiting[0]?.();
    });
  if (waiting.push(run) === 1) run();
}

function derive(password: string, salt: Buffer, cost: Cost, done: (key: Buffer) => void): void {
  // Allow twice the memory that the algorithm needs, because Node's default limit is too low.
  const maxmem = 256 * cost.N * cost.r;
  oneAtATime(over =>
    scrypt(Buffer.from(password, "latin1"), salt, KEY_BYTES, { ...cost, maxmem }, (error, key) => {
      over();
      if (error !== null) throw error;
      done(key);
    }),
  );
}

export const nodeSecrets: Secrets = {
  draw: () => randomBytes(32).toString("base64url"),

  digest: text => createHash("sha256").update(text, "latin1").digest().toString("latin1"),

  hashPassword(password, done) {
    const salt = randomBytes(16);
    derive(password, salt, COST, key => {
      const { N, r, p } = COST;
      done(`scrypt$${N}$${r}$${p}$${salt.toString("base64")}$${key.toString("base64")}`);
    });
  },

  checkPassword(password, hash, done) {
    const [, N, r, p, salt = "", key = ""] = FORM.exec(hash) ?? [];
    const cost = key === "" ? COST : { N: Number(N), r: Number(r), p: Number(p) };
    const wanted = Buffer.from(key, "base64");
    derive(password, Buffer.from(salt, "base64"), cost, found =>
      done(wanted.length === found.length && timingSafeEqual(wanted, found)),
    );
  },
};
