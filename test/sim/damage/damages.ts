/** The ways in which one member's disk is damaged while that member is down. */
import type { Random } from "../../../src/base/ports.js";
import type { MemoryDisk } from "../../../src/testing/memory-disk.js";
import { oneOf } from "../disaster/choice.js";

const SECTOR = 512;

export const DAMAGES = ["shortened file", "flipped bit", "lost write"] as const;
export type Damage = (typeof DAMAGES)[number];

interface File {
  readonly path: string;
  /** The size without the zeros at the end. */
  readonly usedBytes: number;
}

/** Damages one file, and returns a description of the damage. */
export function damage(disk: MemoryDisk, kind: Damage, random: Random): string {
  const files = filesOf(disk);
  const written = files.filter(({ path, usedBytes }) => /segment/.test(path) && usedBytes > SECTOR);
  // Only the end of the log can be lost without a gap, so half of all damage is there.
  const { path, usedBytes } =
    random.below(2) === 0 ? oneOf(random, files) : (written.at(-1) ?? oneOf(random, files));
  const byte = random.below(usedBytes);
  const sector = byte - (byte % SECTOR);
  if (kind === "shortened file") {
    const size = oneOf(random, [byte, sector, sector]);
    disk.cut(path, size);
    return `${path} is cut to ${size} bytes`;
  }
  if (kind === "flipped bit") {
    const bit = 1 << random.below(8);
    disk.rot(path, bytes => void bytes.set([(bytes[byte] as number) ^ bit], byte));
    return `a bit flips in ${path} at ${byte}`;
  }
  // A disk that ignores syncs loses all of its last writes, and a faulty sector loses one.
  const end = oneOf(random, [sector + SECTOR, usedBytes, usedBytes, usedBytes]);
  disk.rot(path, bytes => void bytes.fill(0, sector, end));
  return `${path} loses the writes from ${sector} to ${end}`;
}

function filesOf(disk: MemoryDisk): File[] {
  return disk
    .paths()
    .filter(path => !path.endsWith(".part"))
    .map(path => ({ path, usedBytes: (disk.bytes(path)?.findLastIndex(Boolean) ?? -1) + 1 }))
    .filter(({ usedBytes }) => usedBytes > 0);
}
