/** Small components that all views share. */

import { signal } from "@preact/signals";
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import { ENDPOINT, nodeRoot } from "./connection.js";
import { lastError, nowMs, type Reading } from "./live.js";
import { isInNamespace, NAMESPACE, PATH } from "./namespace.js";
import { go, type Place, thing, urlOf } from "./route.js";
import { durationText, shown, type Text } from "./words.js";

/** The arrival time of the result that is being rendered. */
const At = createContext(0);

interface ShownProps<T> {
  readonly of: { readonly result: T | null; readonly error: Reading<never>["error"]; atMs: number };
  readonly children: (result: T) => ComponentChildren;
}

/**
 * Renders the result of a read. If the read is still loading or has failed, renders a message
 * instead.
 */
export function Shown<T>({ of: { result, error, atMs }, children }: ShownProps<T>) {
  if (error !== null) return <p class="soft">{refusalText(error)}</p>;
  if (result === null) return <p class="soft">{lastError.value || "Loading …"}</p>;
  return <At.Provider value={atMs}>{children(result)}</At.Provider>;
}

const refusalText = ({ code, message }: { readonly code: string; readonly message: string }) =>
  code === "PERMISSION_DENIED" ? "You do not have permission to view this." : message;

/** Returns the time since the result arrived. */
export const useElapsedMs = (): number => Math.max(0, nowMs.value - useContext(At));

/** A duration that counts up. */
export const Age = ({ ms }: { readonly ms: number }) => <>{durationText(ms + useElapsedMs())}</>;
/** A duration that counts down. */
export const Rest = ({ ms }: { readonly ms: number }) => <>{durationText(ms - useElapsedMs())}</>;

interface LinkProps {
  readonly to: Place;
  readonly class?: string;
  readonly title?: string;
  readonly tabIndex?: number;
  readonly style?: Record<string, number> | undefined;
  readonly children: ComponentChildren;
  readonly isCurrent?: boolean;
}

export const Link = ({ to, isCurrent = false, children, ...rest }: LinkProps) => (
  <a
    {...rest}
    href={urlOf(to)}
    aria-current={isCurrent ? "page" : undefined}
    onClick={event => {
      if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
      event.preventDefault();
      go(to);
    }}
  >
    {children}
  </a>
);

/**
 * Renders user-supplied text. The text is isolated, so that right-to-left scripts cannot reorder
 * the text around it.
 */
export const UserText = ({ text }: { readonly text: Text }) => <bdi>{shown(text)}</bdi>;

export const Named = ({ kind, name }: { readonly kind: string; readonly name: Text }) => (
  <Link to={thing(kind, name)} class="name">
    <UserText text={name} />
  </Link>
);

/** Shows the description of a job beside or below its name. */
export const Description = ({ text }: { readonly text: string | undefined }) =>
  text === undefined ? null : (
    <span class="description">
      <UserText text={text} />
    </span>
  );

export const Owner = ({ owner }: { readonly owner: Text | undefined }) =>
  owner === undefined || owner.length === 0 ? (
    <span class="soft">unnamed</span>
  ) : (
    <UserText text={owner} />
  );

interface CardProps {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export const Card = ({ title, aside, children }: CardProps) => (
  <section class="card">
    <div class="row">
      <h2>{title}</h2>
      {aside}
    </div>
    {children}
  </section>
);

/** A temporary notification, which screen readers announce. */
export const notice = signal("");
let fading: ReturnType<typeof setTimeout> | undefined;
export function notify(text: string): void {
  notice.value = text;
  clearTimeout(fading);
  fading = setTimeout(() => {
    notice.value = "";
  }, 8_000);
}

/**
 * Copies text to the clipboard. A fallback is needed, because the Clipboard API is available only
 * over HTTPS or on localhost.
 */
async function copy(text: string): Promise<void> {
  if (navigator.clipboard !== undefined) return navigator.clipboard.writeText(text);
  const field = document.createElement("textarea");
  field.value = text;
  document.body.append(field);
  field.select();
  const isCopied = document.execCommand("copy");
  field.remove();
  if (!isCopied) throw new Error("the browser has rejected the command");
}

export const NamespaceLine = () =>
  isInNamespace ? (
    <p class="namespace">
      <span>
        Namespace <strong class="name">{NAMESPACE}</strong>
      </span>
      <a class="underlined" href={`${nodeRoot.value}ui`}>
        Whole cluster
      </a>
    </p>
  ) : null;

/** With another endpoint, a command would act on another object of the same name. */
const Endpoint = () => (
  <p class="soft endpoint">
    {ENDPOINT === null ? "With endpoints that end in " : "With "}
    <code class="exact">{ENDPOINT === null ? PATH : `HOLDFAST_ENDPOINTS=${ENDPOINT}`}</code>
  </p>
);

export const Command = ({ text }: { readonly text: string | null | undefined }) =>
  text === null || text === undefined ? null : (
    <>
      {isInNamespace && <Endpoint />}
      <div class="command">
        <code>{text}</code>
        <button
          type="button"
          class="quiet"
          aria-label={`Copy ${text}`}
          onClick={() =>
            void copy(text).then(
              () => notify("Copied."),
              () => notify("The browser does not allow copying."),
            )
          }
        >
          copy
        </button>
      </div>
    </>
  );

export const Empty = ({ children }: { readonly children: ComponentChildren }) => (
  <p class="soft empty">{children}</p>
);
