/** The name of the local zone, for each way in which a host or a container can set its zone. */
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { localZone } from "../../src/zoneinfo/index.js";
import { fileLike, writeFile } from "./zone-file.js";

const CET = "CET-1CEST,M3.5.0,M10.5.0/3";
const BERLIN = fileLike("Europe/Berlin", CET);
const TOKYO = fileLike("Asia/Tokyo", "JST-9");
const UTC = fileLike("UTC", "UTC0");
/** Files from a release that Node.js does not have. */
const NEW_PARIS = fileLike("Europe/Paris", "CEST-2");
const ODD_PARIS = fileLike("Europe/Paris", "ODD-1:10");

interface Setup {
  readonly TZ?: string;
  /** The target of the link /etc/localtime, or the content of a copy. */
  readonly localtime?: string | Buffer;
  readonly timezone?: string;
  readonly files?: Readonly<Record<string, Buffer>>;
}

const FILES = {
  "Arctic/Longyearbyen": BERLIN,
  "Europe/Berlin": BERLIN,
  "Europe/Paris": NEW_PARIS,
  "Asia/Tokyo": TOKYO,
  "posix/Asia/Tokyo": TOKYO,
  "Etc/UTC": UTC,
};
/** A mount on /etc/localtime replaces the file that the image's link points to. */
const mounted = (file: Buffer, others: Setup["files"] = FILES): Setup => ({
  localtime: "Etc/UTC",
  timezone: "Etc/UTC",
  files: { ...others, "Etc/UTC": file },
});

const root = mkdtempSync(join(tmpdir(), "holdfast-zones-"));
afterAll(() => rmSync(root, { recursive: true }));

function zoneOf({ TZ, localtime, timezone, files = FILES }: Setup): string | null {
  const etc = mkdtempSync(join(root, "host-"));
  const TZDIR = join(etc, "zoneinfo");
  for (const [name, file] of Object.entries(files)) writeFile(join(TZDIR, name), file);
  if (typeof localtime === "string") symlinkSync(join(TZDIR, localtime), join(etc, "localtime"));
  else if (localtime !== undefined) writeFile(join(etc, "localtime"), localtime);
  if (timezone !== undefined) writeFile(join(etc, "timezone"), `${timezone}\n`);
  const variables = { TZDIR, TZ: TZ?.replace("/etc", etc) };
  return localZone({ variables, etc, nowMs: Date.UTC(2024, 0, 10) });
}

test.each<[string, string | null, Setup]>([
  ["a link", "Asia/Tokyo", { localtime: "Asia/Tokyo", timezone: "Europe/Berlin" }],
  ["a link into posix/", "Asia/Tokyo", { localtime: "posix/Asia/Tokyo" }],
  ["a link to newer rules", "Europe/Paris", { localtime: "Europe/Paris", timezone: "Etc/GMT-2" }],
  ["a copy", "Europe/Berlin", { localtime: BERLIN }],
  [
    "a copy and its name",
    "Arctic/Longyearbyen",
    { localtime: BERLIN, timezone: "Arctic/Longyearbyen" },
  ],
  ["a copy and an outdated name", "Europe/Berlin", { localtime: BERLIN, timezone: "Asia/Tokyo" }],
  ["a mount", "Asia/Tokyo", mounted(TOKYO)],
  ["a mount and no other zone files", "Europe/Berlin", mounted(BERLIN, {})],
  ["a mount of newer rules", "Europe/Paris", mounted(NEW_PARIS)],
  ["a mount of rules that the image lacks", "Etc/GMT-2", mounted(NEW_PARIS, {})],
  ["a mount of rules that no zone has", null, mounted(ODD_PARIS)],
  ["a damaged file", null, { localtime: BERLIN.subarray(0, 100) }],
  ["no setting", "UTC", { timezone: "Europe/Berlin", files: {} }],
  ["an empty TZ", "UTC", { TZ: "", localtime: "Asia/Tokyo" }],
  ["a name in TZ", "Europe/Berlin", { TZ: "Europe/Berlin", localtime: "Asia/Tokyo" }],
  ["a name after a colon", "Europe/Berlin", { TZ: ":Europe/Berlin" }],
  ["a name and no zone files", "Europe/Rome", { TZ: "Europe/Rome", files: {} }],
  ["a misspelled name", null, { TZ: "Europe/Berlim", localtime: "Asia/Tokyo" }],
  ["a path in TZ", "Asia/Tokyo", { TZ: ":/etc/localtime", localtime: TOKYO }],
  ["a path to a directory", null, { TZ: ":/etc" }],
  ["a POSIX offset", "Etc/GMT-9", { TZ: "JST-9" }],
  ["a POSIX offset with minutes", "Asia/Kolkata", { TZ: "IST-5:30" }],
  ["POSIX rules", "Europe/Berlin", { TZ: CET, localtime: "Asia/Tokyo" }],
  ["POSIX rules of the system's zone", "Europe/Rome", { TZ: CET, timezone: "Europe/Rome" }],
  ["POSIX rules that differ only in autumn", null, { TZ: "CET-1CEST,M3.5.0,M9.5.0/3" }],
  ["POSIX rules without dates", null, { TZ: "CET-1CEST" }],
])("with %s, the local zone is %s", (_what, zone, setup) => {
  expect(zoneOf(setup)).toBe(zone);
});
