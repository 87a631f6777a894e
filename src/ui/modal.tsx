/** A modal dialog, which is open while it is mounted. */

import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { isInNamespace, NAMESPACE } from "./namespace.js";
import { UserText } from "./parts.js";
import type { Text } from "./words.js";

interface Props {
  readonly title: string;
  /** The name of the lock, queue or job. */
  readonly name: Text;
  /** True if `name` is that of the cluster or of a member, which are in no namespace. */
  readonly isOfCluster?: boolean | undefined;
  readonly class?: string;
  /** Must unmount the dialog. It is called when the user presses Escape. */
  readonly close: () => void;
  readonly children: ComponentChildren;
}

export function Modal({ title, name, isOfCluster, close, children, ...rest }: Props) {
  const element = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const opener = document.activeElement;
    element.current?.showModal();
    // The dialog is removed instead of closed, so the browser does not restore the focus. A
    // successful action may have removed its button too.
    return () =>
      queueMicrotask(() => {
        const isThere = opener instanceof HTMLButtonElement && opener.isConnected;
        (isThere ? opener : document.querySelector("main"))?.focus({ preventScroll: true });
      });
  }, []);
  return (
    <dialog {...rest} ref={element} onClose={close} aria-labelledby="dialog-title">
      <h1 id="dialog-title">{title}</h1>
      <p class="name">
        <UserText text={name} />
        {isInNamespace && !isOfCluster && <span class="soft"> in {NAMESPACE}</span>}
      </p>
      {children}
    </dialog>
  );
}
