/** The system's time zone files, and the name of the local zone. */

export { BUILT_IN_RELEASE, ZoneDirectory } from "./directory.js";
export { localZone } from "./local-zone.js";
export { useZoneFiles } from "./use-files.js";
