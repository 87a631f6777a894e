/** The error with which both a node and the command line reject finalizing an upgrade. */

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
