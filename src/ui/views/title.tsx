/** The header of a lock, queue or job view: its name and the diagnosis. */
import type { ComponentChildren } from "preact";
import { may } from "../access.js";
import { declareNormal } from "../actions/diagnosis-actions.js";
import { ActionButton } from "../actions/dialog.js";
import { withJobTimes } from "../job-times.js";
import { useRead } from "../live.js";
import { Description, Link, Shown, UserText } from "../parts.js";
import { type List, listOf } from "../route.js";
import type { Text } from "../words.js";
import { Findings, keyOf } from "./findings.js";
import { ITEM_STATES } from "./items.js";
import { CurrentLine } from "./problems.js";

/** The node's sentence about a queue uses the protocol's names of the item states. */
const BLOCKED_ITEMS = /(The queue has [^()]* items? \([\w, ]*\d) blocked/;
const withItemStates = (answer: string): string =>
  answer.replace(BLOCKED_ITEMS, `$1 ${ITEM_STATES.blocked}`);

interface TitleProps {
  readonly kind: string;
  readonly list: List;
  readonly name: Text;
  readonly description?: string | undefined;
  readonly children?: ComponentChildren;
}

export const Title = ({ kind, list, name, description, children }: TitleProps) => (
  <div class="row head">
    <div class="grow">
      <Link to={listOf(list)} class="soft">
        {kind}
      </Link>
      <h1 class="name">
        <UserText text={name} />
      </h1>
      <Description text={description} />
    </div>
    <div class="buttons">{children}</div>
  </div>
);

export function DeclareButton({
  kind,
  name,
}: {
  readonly kind: "lock" | "queue";
  readonly name: Text;
}) {
  const { result } = useRead("diagnosis.explain", { name });
  if (result === null || !may(["configure"], name)) return null;
  const use = result.uses.find(one => (one.kind === "election" ? "lock" : one.kind) === kind);
  return <ActionButton label="What is normal…" action={declareNormal(kind, name, use?.expected)} />;
}

interface ExplainedProps {
  readonly name: Text;
  /** The zone of a job. */
  readonly tz?: string | undefined;
  /** Shows one line for each finding, which opens its details. */
  readonly isBrief?: boolean;
}

/** Shows the same explanation as `holdfast why NAME`. */
export function Explained({ name, tz, isBrief = false }: ExplainedProps) {
  return (
    <Shown of={useRead("diagnosis.explain", { name })}>
      {({ answer, findings, uses }) => {
        const own = findings.filter(({ kind }) => kind !== "member");
        if (isBrief && own.length > 0)
          return (
            <ul class="card brief" aria-label="Findings">
              {own.map(one => (
                <CurrentLine key={keyOf(one)} finding={one} isOwnPage />
              ))}
            </ul>
          );
        return own.length > 0 ? (
          <div class="card">
            <Findings findings={own} isOwnPage />
          </div>
        ) : (
          <p class={uses.length === 0 ? "soft lead" : "lead"}>
            <UserText text={withJobTimes({ name, tz }, withItemStates(answer))} />
          </p>
        );
      }}
    </Shown>
  );
}
