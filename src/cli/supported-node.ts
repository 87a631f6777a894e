/** Checks the Node version before loading any code that would fail on an older version. */

/**
 * Returns whether the Node version is supported. This must match `engines` in package.json. Node
 * 21, 22.0 and 22.1 lack `zlib.crc32`. In Node 22.7, writing a string to a buffer can throw or
 * produce wrong bytes, which would corrupt requests and the log.
 */
export function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return (major === 20 && minor >= 19) || (major === 22 && minor >= 2 && minor !== 7) || major > 22;
}

export function refuseOldNode(version: string): void {
  if (isSupported(version)) return;
  process.stderr.write(
    `holdfast: Node ${version} is not supported; use Node 20.19 or later 20.x, or 22.2 or ` +
      "later (except 22.7, which encodes strings incorrectly)\n",
  );
  process.exit(2);
}
