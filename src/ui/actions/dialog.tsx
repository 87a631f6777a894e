/** The confirmation dialog, which explains an action's effects and may ask for a reason. */

import { useEffect, useState } from "preact/hooks";
import { access } from "../access.js";
import { Modal } from "../modal.js";
import { isInNamespace } from "../namespace.js";
import { notify, Shown } from "../parts.js";
import { useRepeated } from "../slow-read.js";
import { type Action, type Field, isUnlocked, proposed, setUnlocked } from "./action.js";
import { type Failure, FailureText, LateFailures, lateFailures } from "./failure.js";

const OWN_NAME = "holdfast-name";

const close = (): void => {
  proposed.value = null;
};

export const ActionDialog = () => (
  <>
    <LateFailures />
    <Dialog />
  </>
);

function Dialog() {
  const action = proposed.value;
  // Unlocking, or the next step, replaces the button that had the focus.
  useEffect(() => {
    // The effect runs after a paint, by which time another field may have been selected.
    if (document.activeElement?.matches("dialog.action input")) return;
    document.querySelector<HTMLElement>("dialog.action :is(input, button)")?.focus();
  }, [isUnlocked.value, action]);
  if (action === null) return null;
  return (
    <Modal
      title={action.title}
      name={action.name}
      isOfCluster={action.isOfCluster}
      class="action"
      close={close}
    >
      {isUnlocked.value ? <Form key={action.verb} action={action} /> : <Unlock />}
    </Modal>
  );
}

const Unlock = () => (
  <>
    <p>The web UI is read-only. Unlock it to allow changes for 15 minutes.</p>
    <div class="buttons">
      <button type="button" onClick={close}>
        Cancel
      </button>
      <button type="button" class="main" onClick={() => setUnlocked(true)}>
        Unlock
      </button>
    </div>
  </>
);

function Form({ action }: { readonly action: Action }) {
  const [failure, setFailure] = useState<Failure | null>(null);
  const [isBusy, setBusy] = useState(false);
  const { extent, reason, fields = [], items, back, isDangerous = false } = action;
  const { user } = access.value;
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form);
    const text = (name: string): string => String(data.get(name) ?? "").trim();
    const by = user ?? text("by");
    if (user === undefined && by !== "") localStorage.setItem(OWN_NAME, by);
    setBusy(true);
    setFailure(null);
    const values = Object.fromEntries(fields.map(({ name }) => [name, text(`field-${name}`)]));
    try {
      const next = await action.run({ by, why: text("why"), values });
      if (typeof next === "string") notify(next);
      // The user may have closed the dialog in the meantime.
      if (proposed.value === action) proposed.value = typeof next === "string" ? null : next;
    } catch (error) {
      if (form.isConnected) setFailure({ action, error });
      else lateFailures.value = [...lateFailures.value, { action, error }];
      setBusy(false);
    }
  };
  return (
    <form
      onSubmit={event => {
        event.preventDefault();
        void submit(event.currentTarget);
      }}
    >
      {isInNamespace && action.isOfCluster && (
        <Extent extent="This affects the whole cluster, not only this namespace." />
      )}
      {extent !== undefined && <Extent extent={extent} />}
      <ul>
        {action.effects.map(effect => (
          <li key={effect}>{effect}</li>
        ))}
      </ul>
      {items !== undefined && <Items items={items} />}
      {fields.map(field => (
        <Input key={field.name} field={field} />
      ))}
      {reason !== undefined && <Reason isWanted={reason === "wanted"} user={user} />}
      {failure !== null && <FailureText failure={failure} />}
      {isBusy && (
        <p class="soft" role="status">
          Waiting for the cluster … Closing this dialog does not stop the action.
        </p>
      )}
      <div class="buttons">
        {back !== undefined && <ActionButton label="Back" action={back} />}
        <button type="button" onClick={close}>
          {isBusy || failure !== null || action.verb.startsWith("Cancel") ? "Close" : "Cancel"}
        </button>
        <button type="submit" class={isDangerous ? "danger" : "main"} disabled={isBusy}>
          {action.verb}
        </button>
      </div>
    </form>
  );
}

const Extent = ({ extent }: { readonly extent: NonNullable<Action["extent"]> }) => (
  <Shown of={useRepeated(null, async () => (typeof extent === "string" ? extent : extent()))}>
    {text => (
      <p>
        <strong>{text}</strong>
      </p>
    )}
  </Shown>
);

const Items = ({ items }: { readonly items: NonNullable<Action["items"]> }) => (
  // biome-ignore lint/a11y/noNoninteractiveTabindex: not all browsers focus scrolling regions.
  <ol class="items" tabIndex={0}>
    {items.map(([item, remark], at) => (
      <li key={at} class="row">
        {item} <span class="soft">{remark}</span>
      </li>
    ))}
  </ol>
);

interface ReasonProps {
  readonly isWanted: boolean;
  readonly user: string | undefined;
}

const Reason = ({ isWanted, user }: ReasonProps) => (
  <>
    {user === undefined && (
      <label>
        Your name
        <input
          name="by"
          required
          maxLength={100}
          defaultValue={localStorage.getItem(OWN_NAME) ?? ""}
        />
      </label>
    )}
    <label>
      {isWanted ? "Reason" : "Reason (optional)"}
      <input name="why" required={isWanted} pattern=".*\S.*" maxLength={300} autocomplete="off" />
    </label>
  </>
);

const INPUTS = {
  number: { type: "number", step: "any", required: true },
  count: { type: "number", required: true },
  limit: { type: "number" },
  time: {
    type: "datetime-local",
    min: "2000-01-01T00:00",
    max: "9000-01-01T00:00",
    step: 1,
    required: true,
  },
  text: { type: "text", autocomplete: "off" },
} as const;

function Input({ field }: { readonly field: Field }) {
  const { name, label, kind, value, hint } = field;
  const [min, max] = "range" in field ? field.range : [];
  return kind === "flag" ? (
    <label class="flag">
      <input type="checkbox" name={`field-${name}`} value="yes" defaultChecked={value === "yes"} />
      {label}
    </label>
  ) : (
    <label>
      {label}
      <input name={`field-${name}`} defaultValue={value} min={min} max={max} {...INPUTS[kind]} />
      {hint !== undefined && <small class="soft">{hint}</small>}
    </label>
  );
}

interface ButtonProps {
  readonly label: string;
  readonly action: Action;
  /** Tells users of screen readers which of several equal buttons this is. */
  readonly about?: string;
}

/** A button that opens the dialog of an action. */
export const ActionButton = ({ label, action, about }: ButtonProps) => (
  <button
    type="button"
    aria-label={about === undefined ? undefined : `${label} ${about}`}
    class={action.isDangerous === true ? "danger" : ""}
    onClick={() => {
      proposed.value = action;
    }}
  >
    {label}
  </button>
);
