/**
 * Keeps secrets out of the note of a failed attempt. The node does this before it proposes the
 * note, so the rule covers every worker and the original text never enters the log.
 */
import { maskSecrets } from "holdfast-protocol";
import { type GrantRef, lockNameOf, type ReadonlyState } from "../../../state/index.js";

const PRIVATE_NOTE = "the function failed";
/** The beginnings of the notes that the command line and the libraries write themselves. */
const HARMLESS = [
  /^the command's exit code was \d+/,
  /^the command cannot be started/,
  /^the run exceeded its time limit (?:\(max_?run\) )?of \d[\d.hms]*(?: s\b)?/i,
];

/** Whether the grant is a claim on a run of a private job. */
export function isPrivateRun(state: ReadonlyState, grant: GrantRef): boolean {
  // The name identifies the job even if this node has not applied the claim yet.
  const run = "key" in grant ? lockNameOf(grant.key) : grant.name;
  return state.descriptions.get(run.slice(0, run.lastIndexOf("/")))?.isPrivate === true;
}

export function failureNote(state: ReadonlyState, grant: GrantRef, note: string): string {
  if (note === "" || !isPrivateRun(state, grant)) return maskSecrets(note);
  return HARMLESS.map(pattern => pattern.exec(note)?.[0]).find(Boolean) ?? PRIVATE_NOTE;
}
