/** Maps commands to the modules that implement them, so that only the needed module is loaded. */
import type { MakeCommand } from "./frame/program.js";

interface CommandModule {
  /** The names and aliases of the module's commands. */
  readonly names: readonly string[];
  /** The heading under which the help lists the commands. */
  readonly group: string;
  readonly load: () => Promise<readonly MakeCommand[]>;
}

const LOCKS = "Locks and elections:";
const JOBS = "Scheduled jobs:";
const PROBLEMS = "Problems:";
const KEYS = "Keys:";
const QUEUES = "Work queues and sequences:";
const ACCESS = "Access control:";
export const CLUSTER = "Cluster:";
export const OTHERS = "Other commands:";

/** The modules, in the order in which the help lists them. */
export const COMMAND_MODULES: readonly CommandModule[] = [
  {
    names: ["lock"],
    group: LOCKS,
    load: async () => [(await import("./lock/command.js")).lockCommand],
  },
  {
    names: ["acquire"],
    group: LOCKS,
    load: async () => [(await import("./lock/acquire.js")).acquireCommand],
  },
  {
    names: ["renew", "check", "release", "unlock"],
    group: LOCKS,
    load: async () => (await import("./lock/steps.js")).stepCommands,
  },
  {
    names: ["elect"],
    group: LOCKS,
    load: async () => [(await import("./lock/elect.js")).electCommand],
  },
  {
    names: ["partitions"],
    group: LOCKS,
    load: async () => [(await import("./partitions/command.js")).partitionsCommand],
  },
  { names: ["who"], group: LOCKS, load: async () => [(await import("./lock/who.js")).who] },
  { names: ["locks"], group: LOCKS, load: async () => [(await import("./lock/locks.js")).locks] },
  {
    names: ["yield", "break"],
    group: LOCKS,
    load: async () => {
      const { breakCommand, yieldCommand } = await import("./lock/yield-and-break.js");
      return [yieldCommand, breakCommand];
    },
  },
  {
    names: ["cron"],
    group: JOBS,
    load: async () => [(await import("./crontab/command.js")).cronCommand],
  },
  {
    names: ["job"],
    group: JOBS,
    load: async () => [(await import("./job/command.js")).jobCommand],
  },
  {
    names: ["once"],
    group: JOBS,
    load: async () => [(await import("./once/command.js")).onceCommand],
  },
  { names: ["why"], group: PROBLEMS, load: async () => [(await import("./diagnosis/why.js")).why] },
  {
    names: ["notify"],
    group: PROBLEMS,
    load: async () => [(await import("./notify/command.js")).notifyCommand],
  },
  {
    names: ["expect", "mute", "unmute"],
    group: PROBLEMS,
    load: async () => {
      const { expectCommand, muteCommand, unmuteCommand } = await import("./diagnosis/mute.js");
      return [expectCommand, muteCommand, unmuteCommand];
    },
  },
  {
    names: [
      "put",
      "set",
      "append",
      "get",
      "del",
      "delete",
      "rm",
      "undelete",
      "range",
      "ls",
      "list",
      "txn",
    ],
    group: KEYS,
    load: async () => (await import("./kv/commands.js")).kvCommands,
  },
  {
    names: ["export"],
    group: KEYS,
    load: async () => [(await import("./kv/export.js")).exportCommand],
  },
  {
    names: ["import"],
    group: KEYS,
    load: async () => [(await import("./kv/import.js")).importCommand],
  },
  { names: ["watch"], group: KEYS, load: async () => [(await import("./kv/watch.js")).watch] },
  {
    names: ["lease"],
    group: KEYS,
    load: async () => (await import("./lease/command.js")).leaseCommands,
  },
  {
    names: ["queue"],
    group: QUEUES,
    load: async () => [(await import("./queue/command.js")).queueCommand],
  },
  { names: ["seq"], group: QUEUES, load: async () => [(await import("./sequence/seq.js")).seq] },
  {
    names: ["sequence"],
    group: QUEUES,
    load: async () => [(await import("./sequence/command.js")).sequence],
  },
  {
    names: ["namespace"],
    group: CLUSTER,
    load: async () => [(await import("./namespace/command.js")).namespaceCommand],
  },
  {
    names: ["status"],
    group: CLUSTER,
    load: async () => (await import("./cluster/status.js")).clusterCommands,
  },
  {
    names: ["member", "move-leader"],
    group: CLUSTER,
    load: async () => (await import("./cluster/member.js")).memberCommands,
  },
  {
    names: ["upgrade"],
    group: CLUSTER,
    load: async () => [(await import("./cluster/upgrade.js")).upgradeCommand],
  },
  {
    names: ["backup", "config"],
    group: CLUSTER,
    load: async () => {
      const { backupCommand, configCommand } = await import("./backup/command.js");
      return [backupCommand, configCommand];
    },
  },
  {
    names: ["recovery"],
    group: CLUSTER,
    load: async () => [(await import("./backup/recovery.js")).recoveryCommand],
  },
  {
    names: ["dev"],
    group: CLUSTER,
    load: async () => [(await import("./dev/command.js")).devCommand],
  },
  {
    names: ["auth", "user", "role", "token"],
    group: ACCESS,
    load: async () => (await import("./access/commands.js")).accessCommands,
  },
  {
    names: ["licenses", "licences"],
    group: OTHERS,
    load: async () => [(await import("./licenses.js")).licensesCommand],
  },
  {
    // The `completion` command needs all modules to be loaded. Its name is deliberately left out,
    // because `commandsFor` loads all modules for a name that no module lists.
    names: [],
    group: OTHERS,
    load: async () => [(await import("./completion.js")).completionCommand],
  },
];

/**
 * Loads the commands of the module that implements `name`. If no module lists that name, loads the
 * commands of all modules.
 */
export async function commandsFor(name: string): Promise<readonly MakeCommand[]> {
  const own = COMMAND_MODULES.filter(({ names }) => names.includes(name));
  const modules = own.length > 0 ? own : COMMAND_MODULES;
  const made = modules.map(async ({ group, load }) =>
    (await load()).map(
      (make): MakeCommand =>
        command =>
          make(command).helpGroup(group),
    ),
  );
  return (await Promise.all(made)).flat();
}
