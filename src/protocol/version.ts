declare const HOLDFAST_COMMIT: string | undefined;

/** The commit hash that the bundler substitutes. Empty if git did not report a commit. */
const COMMIT: string = typeof HOLDFAST_COMMIT === "undefined" ? "" : HOLDFAST_COMMIT;

/**
 * A release is identified by its version alone. The version of a build between releases also
 * includes the commit.
 */
export function buildVersion(manifest: string, commit: string = COMMIT): string {
  const { version } = JSON.parse(manifest) as { version: string };
  return version.endsWith("-dev") && commit !== "" ? `${version}+${commit}` : version;
}
