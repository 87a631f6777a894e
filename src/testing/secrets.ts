/**
 * Implements the Secrets port for in-process clusters. Secrets are generated from a seed so that
 * runs are reproducible, and passwords are hashed synchronously.
 */
import { createHash } from "node:crypto";
import type { Random, Secrets } from "../base/ports.js";

const LETTERS = "abcdefghijklmnopqrstuvwxyz234567";

const sha256 = (text: string): Buffer => createHash("sha256").update(text, "latin1").digest();

export const quickSecrets = (random: Random): Secrets => ({
  draw: () => Array.from({ length: 43 }, () => LETTERS[random.below(LETTERS.length)]).join(""),
  digest: text => sha256(text).toString("latin1"),
  hashPassword: (password, done) => done(sha256(password).toString("hex")),
  checkPassword: (password, hash, done) => done(sha256(password).toString("hex") === hash),
});
