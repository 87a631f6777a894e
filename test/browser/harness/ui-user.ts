/** Reads and operates the web UI as a user does. */
import type { Page } from "./page.js";

/** `tab` is a function, because a test file opens its tab only in a hook. */
export function userOf(tab: () => Page) {
  const text = (selector: string): string =>
    `(document.querySelector(${JSON.stringify(selector)})?.textContent ?? "")`;
  const shows = (selector: string, part: string): Promise<unknown> =>
    tab().until(`"${part}" in ${selector}`, `${text(selector)}.includes(${JSON.stringify(part)})`);

  /** Clicks the first button of this text, once it is there. */
  async function press(label: string, within = "body"): Promise<void> {
    const buttons = `[...document.querySelectorAll(${JSON.stringify(`${within} button`)})]`;
    const found = `${buttons}.find(one => one.textContent === ${JSON.stringify(label)})`;
    await tab().until(`the button "${label}"`, `${found} !== undefined`);
    await tab().evaluate(`${found}.click()`);
  }

  /** Types as a keyboard does. */
  async function type(selector: string, words: string): Promise<void> {
    const field = `document.querySelector(${JSON.stringify(selector)})`;
    // A dialog opens only after it has been rendered, and its fields cannot take the focus before.
    await tab().until(selector, `${field} !== null && ${field}.closest("dialog")?.open !== false`);
    await tab().evaluate(`${field}.focus(), ${field}.select()`);
    await tab().send("Input.insertText", { text: words });
  }

  async function hit(key: "Enter" | "Escape"): Promise<void> {
    const more =
      key === "Enter" ? { windowsVirtualKeyCode: 13, text: "\r" } : { windowsVirtualKeyCode: 27 };
    await tab().send("Input.dispatchKeyEvent", { type: "keyDown", key, code: key, ...more });
  }

  return { hit, press, shows, text, type };
}
