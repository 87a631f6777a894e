/** The errors with which both a node and the command line reject finalizing an upgrade. */

interface MemberRelease {
  readonly name: string;
  readonly version?: string;
  /** Absent if the member is unreachable. */
  readonly newestFormat?: number;
}

export interface NotUpgraded {
  readonly code: "MEMBERS_NOT_UPGRADED";
  readonly message: string;
  readonly details: Readonly<Record<"tooOld" | "unreachable", readonly string[]>>;
}

/** Returns null if every member supports `format`. */
export function notUpgraded(members: readonly MemberRelease[], format: number): NotUpgraded | null {
  const old = members.filter(({ newestFormat = format }) => newestFormat < format);
  const unreachable = members.filter(one => one.newestFormat === undefined).map(one => one.name);
  const causes = [
    ...old.map(({ name, version }) => `${name} runs ${version}, which is too old`),
    ...unreachable.map(name => `${name} is unreachable`),
  ];
  if (causes.length === 0) return null;
  return {
    code: "MEMBERS_NOT_UPGRADED",
    message:
      `the upgrade was not finalized: ${causes.join("; ")}. Start the new release on every ` +
      "member, or remove a member that is gone for good, and then finalize again",
    details: { tooOld: old.map(({ name }) => name), unreachable },
  };
}

/** The error for a caller who expects the format `to`, while finalizing would lead to `newest`. */
export function unexpectedFormat(to: number, newest: number) {
  const advice =
    to > newest
      ? "Start a release with that format on every member, and then finalize again"
      : `Read the upgrade notes for format ${newest}, and then finalize to that format`;
  return {
    code: "INVALID_PARAMETER",
    message: `the upgrade was not finalized: finalizing leads to log format ${newest}, not ${to}. ${advice}`,
    details: { parameter: "to" },
  } as const;
}
