/**
 * The certificates that a node makes for itself, on machines whose clock was wrong or runs for
 * years.
 */
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { ownCertificates } from "../../src/server/tls/own-certificates.js";

const at = (date: string): void => void vi.setSystemTime(date);

/** Both certificates, as the node would show them on that date. */
function madeIn(directory: string) {
  const { caFile, certFile, caFingerprint } = ownCertificates(directory, ["n1.example"]);
  const ca = new X509Certificate(readFileSync(caFile));
  const node = new X509Certificate(readFileSync(certFile));
  const isValid = ({ validFrom, validTo }: X509Certificate): boolean =>
    Date.parse(validFrom) <= Date.now() && Date.now() < Date.parse(validTo);
  expect(node.verify(ca.publicKey)).toBe(true);
  return { caFingerprint, serial: node.serialNumber, areValid: isValid(ca) && isValid(node) };
}

test.each(["1970-01-01T00:01", "2061-05-01"])(
  "clients trust the node also if its clock said %s at its first start",
  first => {
    const directory = mkdtempSync(join(tmpdir(), "holdfast-own-"));
    vi.useFakeTimers({ toFake: ["Date"] });
    onTestFinished(() => {
      vi.useRealTimers();
      rmSync(directory, { recursive: true });
    });
    at(first);
    const before = madeIn(directory);
    expect(before.areValid).toBe(true);
    at("2026-12-24");
    const { caFingerprint, areValid, serial } = madeIn(directory);
    expect([caFingerprint, areValid]).toEqual([before.caFingerprint, true]);
    at("2027-03-24");
    expect(madeIn(directory).serial).toBe(serial);
    // Twenty years later clients still trust it by the file that they have.
    at("2046-12-24");
    expect(madeIn(directory)).toMatchObject({ caFingerprint, areValid: true });
  },
);

test("what a crash has left empty is made anew, but never the CA that clients trust", () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-own-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { caFingerprint } = madeIn(directory);
  for (const name of ["node.crt", "node.key"]) {
    writeFileSync(join(directory, name), "");
    expect(madeIn(directory)).toMatchObject({ caFingerprint, areValid: true });
  }
  writeFileSync(join(directory, "ca.crt"), "");
  expect(() => madeIn(directory)).toThrow(/ca\.crt is damaged\. Restore it from a copy/);
});
