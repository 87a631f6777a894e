/** Adds to findings and names what a reader needs beside them. This happens when they are read. */
import type { ReadonlyState } from "../../../state/index.js";
import { given } from "../../kernel/results/given.js";
import type { PastFinding } from "../history/history.js";
import type { Finding } from "./finding.js";

/** A full stop inside a quotation belongs to a user's text, and does not end the sentence. */
const FIRST_SENTENCE = /^(?:[^".]|"[^"]*"|\.(?! ))*\.(?= )/;

function split(cause: string): { summary: string; details?: string } {
  const summary = FIRST_SENTENCE.exec(cause)?.[0];
  return summary === undefined
    ? { summary: cause }
    : { summary, details: cause.slice(summary.length + 1) };
}

type Named = { readonly kind: string; readonly name: string };

export function descriptionOf(state: ReadonlyState, { kind, name }: Named) {
  const description = kind === "job" ? state.descriptions.get(name)?.description : undefined;
  return given({ description: description || undefined });
}

const aboutJob = (state: ReadonlyState, subject: Named) => ({
  ...descriptionOf(state, subject),
  ...given({
    tz: subject.kind === "job" ? state.jobs.get(subject.name)?.definition.tz : undefined,
  }),
});

export const presented = (state: ReadonlyState, finding: Finding): Finding => ({
  ...finding,
  ...(finding.summary === undefined ? split(finding.cause) : {}),
  ...aboutJob(state, finding),
});

export const presentedPast = (state: ReadonlyState, past: PastFinding): PastFinding => ({
  ...past,
  summary: split(past.cause).summary,
  ...aboutJob(state, past),
});
