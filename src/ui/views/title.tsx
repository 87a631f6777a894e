/** The header of a lock, queue or job view: its name and the diagnosis. */
import type { ComponentChildren } from "preact";
import { useRead } from "../live.js";
import { Link, Shown, UserText } from "../parts.js";
import { type List, listOf } from "../route.js";
import type { Text } from "../words.js";
import { Findings } from "./findings.js";

interface TitleProps {
  readonly kind: string;
  readonly list: List;
  readonly name: Text;
  readonly children?: ComponentChildren;
}

export const Title = ({ kind, list, name, children }: TitleProps) => (
  <div class="row head">
    <div class="grow">
      <Link to={listOf(list)} class="soft">
        {kind}
      </Link>
      <h1 class="name">
        <UserText text={name} />
      </h1>
    </div>
    <div class="buttons">{children}</div>
  </div>
);

/** Shows the same explanation as `holdfast why NAME`. */
export function Explained({ name }: { readonly name: Text }) {
  return (
    <Shown of={useRead("diagnosis.explain", { name })}>
      {({ answer, findings, uses }) => {
        const own = findings.filter(({ kind }) => kind !== "member" && kind !== "cluster");
        return own.length > 0 ? (
          <div class="card">
            <Findings findings={own} isOwnPage />
          </div>
        ) : (
          <p class={uses.length === 0 ? "soft lead" : "lead"}>
            <UserText text={answer} />
          </p>
        );
      }}
    </Shown>
  );
}
