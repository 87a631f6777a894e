/**
 * The commands of `holdfast` whose second word selects what they do. The command line parses them,
 * findings suggest them, and the web UI and the notifier recognise them in a finding.
 * `test/cli/command-families.test.ts` compares this table with the real commands.
 */
export interface CommandFamily {
  /** The second word is an argument, such as a kind, instead of a subcommand. */
  readonly takesKind?: true;
  /** In a finding, the third word is a name that a user has chosen. */
  readonly actsOnName?: true;
  /** The subcommand `work` runs the program that follows `--`. */
  readonly hasWorker?: true;
  /** The subcommands that print only what the web UI shows too. */
  readonly shownInUi?: readonly string[];
}

export const COMMAND_FAMILIES: ReadonlyMap<string, CommandFamily> = new Map<string, CommandFamily>([
  ["auth", {}],
  ["backup", {}],
  ["config", {}],
  ["expect", { takesKind: true, actsOnName: true }],
  ["job", { actsOnName: true, hasWorker: true, shownInUi: ["show", "logs", "list"] }],
  ["lease", { actsOnName: true }],
  ["member", {}],
  ["namespace", {}],
  ["partitions", { actsOnName: true, hasWorker: true, shownInUi: ["show", "list"] }],
  ["queue", { actsOnName: true, hasWorker: true, shownInUi: ["tenants"] }],
  ["recovery", {}],
  ["role", {}],
  ["sequence", { actsOnName: true }],
  ["token", {}],
  ["upgrade", {}],
  ["user", {}],
]);
