/**
 * Combines the sources of a node's settings. In descending precedence they are: flags, `HOLDFAST_*`
 * variables, the configuration file, `ETCD_*` variables, and equivalents of etcd's other flags.
 */
import { ConfigurationError } from "./configuration-error.js";
import { equivalentsOf } from "./etcd-flags.js";
import { etcdVariableOf, readEtcdVariables, SHARED_FLAGS } from "./etcd-variables.js";
import { type Flags, fieldOf } from "./flags.js";
import { flagsFromFile } from "./settings-file.js";
import { unknownVariables, type Variables } from "./variables.js";

export interface Sources {
  /** The result of combining all sources. */
  readonly flags: Flags;
  readonly ofFile: Flags;
  /** The names of the flags whose values come from `ETCD_*` variables. */
  readonly fromEtcdVariables: readonly string[];
  readonly unknownVariables: readonly string[];
  /** The settings as they would be without any `ETCD_*` variable. */
  readonly withoutEtcdVariables: Flags;
  /**
   * The name of a variable for the list of members that is set but empty, for example because a
   * template in a systemd unit expanded to nothing.
   */
  readonly emptyMemberList: string | undefined;
}

/** Whether the flags list the members or say how to discover them. */
export const namesMembers = (flags: Flags): boolean =>
  (flags.initialCluster ?? flags.discovery ?? flags.discoveryEndpoints ?? flags.discoverySrv) !==
  undefined;

/**
 * Removes all flags that list or discover the members. These flags are mutually exclusive, so a
 * source that sets one of them overrides all of them.
 */
const withoutMembers = (flags: Flags): Flags =>
  Object.fromEntries(
    Object.entries(flags).filter(([field]) => !/^(initialCluster$|discovery)/.test(field)),
  );

/**
 * Reads and merges all sources. `given` holds the flags and the `HOLDFAST_*` variables. Throws
 * ConfigurationError.
 */
export function readSources(given: Flags, variables: Variables = process.env): Sources {
  // Ignore `ETCD_*` variables in the nodes of `holdfast dev`. The variables could otherwise make
  // those nodes join the machine's real cluster.
  const etcd = readEtcdVariables(given.supervised === true ? {} : variables);
  const file = given.configFile ?? etcd.flags.configFile;
  const ofFile = file === undefined ? {} : flagsFromFile(file);
  const own = { ...ofFile, ...given };
  const inherited = namesMembers(own) ? withoutMembers(etcd.flags) : etcd.flags;
  const ofEtcd = { ...inherited.ofEtcd, ...ofFile.ofEtcd, ...given.ofEtcd };
  const flags = { ...equivalentsOf({ ofEtcd }), ...inherited, ...own };
  const ownOfEtcd = { ...ofFile.ofEtcd, ...given.ofEtcd };
  return {
    flags: Object.keys(ofEtcd).length === 0 ? flags : { ...flags, ofEtcd },
    ofFile,
    fromEtcdVariables: [
      ...SHARED_FLAGS.filter(flag => fieldOf(flag) in inherited && !(fieldOf(flag) in own)),
      ...Object.keys(inherited.ofEtcd ?? {}).filter(flag => !(flag in ownOfEtcd)),
    ],
    unknownVariables: [...unknownVariables(variables), ...etcd.unknown],
    withoutEtcdVariables: given.configFile === undefined ? given : own,
    emptyMemberList: ["HOLDFAST_INITIAL_CLUSTER", "ETCD_INITIAL_CLUSTER"].find(
      name => given.supervised !== true && variables[name]?.trim() === "",
    ),
  };
}

/**
 * If an error concerns a flag that was set by an `ETCD_*` variable, adds the variable's name to the
 * message.
 */
export function withOrigin(error: unknown, { fromEtcdVariables }: Sources): unknown {
  if (!(error instanceof ConfigurationError)) return error;
  const flag = fromEtcdVariables.find(one => error.message.startsWith(`--${one}:`));
  if (flag === undefined) return error;
  return new ConfigurationError(`${error.message} (set by ${etcdVariableOf(flag)})`);
}
