/**
 * Lets msgpackr use its fast paths in frames of any size. msgpackr caches field names and copies
 * ASCII text directly only in very short input, because it leaves longer input to a native addon.
 * The bundles do not contain that addon, so a frame with several messages would take the slowest
 * path. All paths decode to the same values (test/server/bundled-msgpackr.test.ts).
 */
const DECODER = /node_modules[\\/]msgpackr[\\/]unpack\.js$/;

const REPLACEMENTS = {
  " && srcEnd < 140": "",
  " && srcEnd < 180": "",
  "var readString8 = readStringJS;":
    "var readString8 = length => longStringInJS(length) ?? readStringJS(length);",
};

export const msgpackrFastPaths = {
  name: "msgpackr-fast-paths",
  /** @type {(code: string, id: string) => string | null} */
  transform(code, id) {
    if (!DECODER.test(id)) return null;
    return Object.entries(REPLACEMENTS).reduce((patched, [original, replacement]) => {
      const parts = patched.split(original);
      if (parts.length === 2) return parts.join(replacement);
      throw new Error(`msgpackr has changed: expected "${original}" exactly once in ${id}`);
    }, code);
  },
};
