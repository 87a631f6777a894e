/** Reads and operates the web UI as a user does. */
import type { Page } from "./page.js";

/** `tab` is a function, because a test file opens its tab only in a hook. */
export function userOf(tab: () => Page) {
  const text = (selector: string): string =>
    `(document.querySelector(${JSON.stringify(selector)})?.textContent ?? "")`;
  const shows = (selector: string, part: string): Promise<unknown> =>
    tab().until(`"${part}" in ${selector}`, `${text(selector)}.includes(${JSON.stringify(part)})`);

  /** Clicks the first element with this text, once it is there. */
  async function click(selector: string, label: string): Promise<void> {
    const all = `[...document.querySelectorAll(${JSON.stringify(selector)})]`;
    const found = `${all}.find(one => one.textContent === ${JSON.stringify(label)})`;
    await tab().until(`"${label}" in ${selector}`, `${found} !== undefined`);
    await tab().evaluate(`${found}.click()`);
  }
  const press = (label: string, within = "body"): Promise<void> => click(`${within} button`, label);
  const follow = (label: string): Promise<void> => click("a", label);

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

  return { follow, hit, press, shows, text, type };
}
