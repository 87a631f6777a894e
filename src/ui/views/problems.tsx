/** The problems in the overview: their counts, and one line for each that opens its details. */

import type { WireResultOf } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Finding } from "../actions/diagnosis-actions.js";
import { jobTime, withJobTimes } from "../job-times.js";
import { useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Age, Card, Shown, UserText } from "../parts.js";
import { countText, shown, timeText } from "../words.js";
import { Explanation, FindingBody, KINDS, keyOf, SEVERITIES, Subject } from "./findings.js";
import { ShowMore } from "./list.js";

type PastFinding = WireResultOf<"diagnosis.history">["findings"][number];

const FEW_PAST = 20;
/** The node's limit for both lists. */
const MANY = 1_000;
/** The end of a job name that was derived from a crontab line. The job's description says more. */
const DERIVED = /-[0-9a-f]{8}(?:-\d+)?$/;
const NOTE_PREFIX = /^Note: (?:(?:the command|CMD)'s exit code was \d+: )?/;
const DOTS = { critical: "bad", warning: "warn", notice: "" } as const;

interface LineProps {
  readonly finding: Finding | PastFinding;
  readonly dot: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

function Line({ finding, dot, aside, children }: LineProps) {
  const { severity, code, kind, name, description = name, tz, cause, summary = cause } = finding;
  // The summaries of failed runs are all alike, so the line shows the error instead.
  const details = cause.slice(summary.length + 1);
  const gist = NOTE_PREFIX.test(details)
    ? details.replace(NOTE_PREFIX, "")
    : withJobTimes({ name, tz }, summary);
  return (
    <li>
      <details class="problem">
        <summary>
          <span class={`dot ${dot}`} role="img" aria-label={SEVERITIES[severity]} />
          <span class="subject">
            <span class="soft">{KINDS[kind]}</span>{" "}
            {kind !== "cluster" && (
              <strong>
                <UserText text={DERIVED.test(shown(name)) ? description : name} />
              </strong>
            )}
          </span>
          <span class="code">{code}</span>
          <span class="gist soft">
            <UserText text={gist} />
          </span>
          <span class="age soft">{aside}</span>
        </summary>
        {children}
      </details>
    </li>
  );
}

/** `findings` are the most severe of `total` findings. */
function Counts({ findings, total }: Pick<WireResultOf<"diagnosis.list">, "findings" | "total">) {
  const nouns = [
    ["critical", "urgent problem"],
    ["warning", "warning"],
    ["notice", "notice"],
  ] as const;
  return (
    <ul class="severities">
      {nouns.map(([severity, noun]) => {
        const count = findings.filter(one => one.severity === severity).length;
        return (
          count > 0 && (
            <li key={severity}>
              <span class={`dot ${DOTS[severity]}`} /> {countText(count, noun)}
            </li>
          )
        );
      })}
      {total > findings.length && (
        <li class="soft">{countText(total - findings.length, "more problem")} not shown</li>
      )}
    </ul>
  );
}

export const CurrentLine = ({
  finding,
  isOwnPage = false,
}: {
  readonly finding: Finding;
  readonly isOwnPage?: boolean;
}) => (
  <Line
    finding={finding}
    dot={DOTS[finding.severity]}
    aside={
      finding.muted !== undefined
        ? "muted"
        : finding.sinceMs !== undefined && <Age ms={finding.sinceMs} />
    }
  >
    <FindingBody finding={finding} isOwnPage={isOwnPage} />
  </Line>
);

export function Problems() {
  const [showsMany, setShowsMany] = useState(false);
  return (
    <Shown of={useRead("diagnosis.list", showsMany ? { limit: MANY } : {})}>
      {({ findings, total, isPartial, cluster }) =>
        total === 0 ? (
          <p class="lead">
            <span class={cluster.hasLeader ? "dot ok" : "dot bad"} />{" "}
            {cluster.hasLeader ? `Nothing needs attention${HERE}.` : "This node knows no leader."}
          </p>
        ) : (
          <Card title="Needs attention">
            <Counts findings={findings} total={total} />
            <ul>
              {findings.map(one => (
                <CurrentLine key={keyOf(one)} finding={one} />
              ))}
            </ul>
            {total > findings.length && (
              <ShowMore
                shown={findings.length}
                total={countText(total, "problem")}
                onMore={showsMany ? null : () => setShowsMany(true)}
              />
            )}
            {isPartial === true && (
              <p class="soft">Not everything was checked, so there may be more problems.</p>
            )}
          </Card>
        )
      }
    </Shown>
  );
}

function PastLine({ finding }: { readonly finding: PastFinding }) {
  const { name, tz, cause, summary = cause, startedWallMs, endedWallMs, wasMuted } = finding;
  const time = (ms: number): string =>
    tz === undefined ? timeText(ms) : jobTime({ name, tz }, ms - (ms % 60_000));
  return (
    <Line finding={finding} dot="ok">
      <div class="finding">
        <div class="grow">
          <div class="subject">
            <Subject {...finding} />
          </div>
          <UserText text={withJobTimes({ name, tz }, summary) + cause.slice(summary.length)} />
          <p class="soft">
            {time(startedWallMs)} to {time(endedWallMs)}
            {wasMuted === true && ", muted"}
          </p>
          <Explanation {...finding} />
        </div>
      </div>
    </Line>
  );
}

export function PastProblems() {
  const [limit, setLimit] = useState(FEW_PAST);
  return (
    <Shown of={useRead("diagnosis.history", { limit })}>
      {({ findings, total }) =>
        total > 0 && (
          <Card title="Resolved in the last day">
            <ul>
              {findings.map(one => (
                <PastLine
                  key={`${one.code} ${one.kind} ${String(one.name)} ${one.startedWallMs}`}
                  finding={one}
                />
              ))}
            </ul>
            {total > findings.length && (
              <ShowMore
                shown={findings.length}
                total={countText(total, "finding")}
                onMore={limit === MANY ? null : () => setLimit(MANY)}
              />
            )}
          </Card>
        )
      }
    </Shown>
  );
}
