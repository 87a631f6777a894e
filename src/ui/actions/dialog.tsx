/** The confirmation dialog, which explains an action's effects and may ask for a reason. */
import { useEffect, useRef, useState } from "preact/hooks";
import { access } from "../access.js";
import { messageOf } from "../connection.js";
import { notify, UserText } from "../parts.js";
import { type Action, type Field, isUnlocked, proposed, setUnlocked } from "./action.js";

const OWN_NAME = "holdfast-name";

export function ActionDialog() {
  const action = proposed.value;
  const element = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    if (action === null) return;
    const opener = document.activeElement;
    element.current?.showModal();
    // The dialog is removed instead of closed, so the browser does not restore the focus. A
    // successful action may have removed its button too.
    return () => {
      const isThere = opener instanceof HTMLButtonElement && opener.isConnected;
      (isThere ? opener : document.querySelector("main"))?.focus({ preventScroll: true });
    };
  }, [action]);
  // Unlocking replaces the button that had the focus with the form.
  useEffect(() => {
    element.current?.querySelector<HTMLElement>("input, button")?.focus();
  }, [isUnlocked.value]);
  if (action === null) return null;
  const close = () => {
    proposed.value = null;
  };
  return (
    <dialog ref={element} onClose={close} aria-labelledby="action-title">
      <h1 id="action-title">{action.title}</h1>
      <p class="name">
        <UserText text={action.name} />
      </p>
      {isUnlocked.value ? <Form action={action} close={close} /> : <Unlock close={close} />}
    </dialog>
  );
}

const Unlock = ({ close }: { readonly close: () => void }) => (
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

function Form({ action, close }: { readonly action: Action; readonly close: () => void }) {
  const [failure, setFailure] = useState("");
  const [isBusy, setBusy] = useState(false);
  const { reason, fields = [], isDangerous = false } = action;
  const { user } = access.value;
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form);
    const text = (name: string): string => String(data.get(name) ?? "").trim();
    const by = user ?? text("by");
    if (user === undefined && by !== "") localStorage.setItem(OWN_NAME, by);
    setBusy(true);
    setFailure("");
    const values = Object.fromEntries(fields.map(({ name }) => [name, text(`field-${name}`)]));
    try {
      notify(await action.run({ by, why: text("why"), values }));
      close();
    } catch (error) {
      setFailure(messageOf(error));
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
      <ul>
        {action.effects.map(effect => (
          <li key={effect}>{effect}</li>
        ))}
      </ul>
      {fields.map(field => (
        <Input key={field.name} field={field} />
      ))}
      {reason !== undefined && <Reason isWanted={reason === "wanted"} user={user} />}
      {failure !== "" && (
        <p class="bad" role="alert">
          {failure}
        </p>
      )}
      <div class="buttons">
        <button type="button" onClick={close}>
          Cancel
        </button>
        <button type="submit" class={isDangerous ? "danger" : "main"} disabled={isBusy}>
          {action.verb}
        </button>
      </div>
    </form>
  );
}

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

const Input = ({ field: { name, label, kind, value, hint } }: { readonly field: Field }) =>
  kind === "flag" ? (
    <label class="flag">
      <input type="checkbox" name={`field-${name}`} value="yes" defaultChecked={value === "yes"} />
      {label}
    </label>
  ) : (
    <label>
      {label}
      <input
        name={`field-${name}`}
        type="number"
        min={0}
        step="any"
        defaultValue={value}
        required
      />
      {hint !== undefined && <small class="soft">{hint}</small>}
    </label>
  );

/** A button that opens the dialog of an action. */
export const ActionButton = ({
  label,
  action,
}: {
  readonly label: string;
  readonly action: Action;
}) => (
  <button
    type="button"
    class={action.isDangerous === true ? "danger" : ""}
    onClick={() => {
      proposed.value = action;
    }}
  >
    {label}
  </button>
);
