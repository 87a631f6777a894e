/**
 * Detects lost settings. A node without settings starts a single-member cluster. If a deployment's
 * settings were lost, every machine would start its own cluster, and all of those clusters would
 * grant the same locks. A first start without a list of members is therefore rejected if there is
 * evidence that settings are missing.
 */
import { nearest } from "../api/calls/similar.js";
import { dataDirectoryOf } from "./configuration.js";
import { ConfigurationError } from "./configuration-error.js";
import { FLAG_NAMES } from "./flags.js";
import { namesMembers, type Sources } from "./sources.js";

/** The flags that decide which cluster a node belongs to. */
const DECISIVE = /^(initial-cluster(-state)?|discovery(-srv|-endpoints)?|data-dir|config-file)$/;

function evidenceIn({ flags, ofFile, unknownVariables, emptyMemberList }: Sources): string | null {
  if (emptyMemberList !== undefined) return `the variable ${emptyMemberList} is empty`;
  const isEmpty = Object.keys(ofFile).every(field => field === "ofEtcd");
  if (flags.configFile !== undefined && isEmpty)
    return ofFile.ofEtcd === undefined
      ? `${flags.configFile} contains no settings`
      : `${flags.configFile} contains only settings that Holdfast ignores`;
  for (const variable of unknownVariables) {
    const [prefix, ...words] = variable.split("_");
    const meant = nearest(words.join("-").toLowerCase(), FLAG_NAMES);
    if (meant === null || !DECISIVE.test(meant)) continue;
    const correct = `${prefix}_${meant.replaceAll("-", "_").toUpperCase()}`;
    return `the variable ${variable} is unknown (did you mean ${correct}?)`;
  }
  return null;
}

/**
 * Throws ConfigurationError if settings appear to be missing. Call this function only if the data
 * directory does not belong to a member yet.
 */
export function rejectLostSettings(sources: Sources): void {
  const evidence = namesMembers(sources.flags) ? null : evidenceIn(sources);
  if (evidence === null) return;
  throw new ConfigurationError(
    `${evidence}, so this node would start a new cluster of one. Correct the settings or, if ` +
      "that is intended, name this member in --initial-cluster",
  );
}

/**
 * Throws ConfigurationError if `ETCD_*` variables would move an existing member to an empty
 * directory, where it could start an empty cluster. A host that also runs etcd may gain such
 * variables at any time.
 */
export function rejectMovedDirectory(
  { flags, withoutEtcdVariables }: Sources,
  holdsMember: (directory: string) => boolean,
): void {
  const [current, former] = [dataDirectoryOf(flags), dataDirectoryOf(withoutEtcdVariables)];
  if (holdsMember(current) || !holdsMember(former)) return;
  throw new ConfigurationError(
    `ETCD_ variables select the empty data directory ${current}, but ${former} holds the data of ` +
      "a member that ran without them. To keep that member, remove the variables. To start a new " +
      `member, move ${former} away or set --data-dir`,
  );
}
