/** Makes the leaders of a test write a format that only earlier releases would choose. */
import { onTestFinished, vi } from "vitest";
import { EntryFormat } from "../../src/replica/kernel/proposals/entry-format.js";

/** Returns a function that lets the leaders choose the format again. */
export function writeFormat(format: number): () => void {
  const spies = [
    vi.spyOn(EntryFormat.prototype, "next", "get").mockReturnValue(format),
    vi.spyOn(EntryFormat.prototype, "tick").mockReturnValue(),
  ];
  const restore = (): void => {
    for (const spy of spies) spy.mockRestore();
  };
  onTestFinished(restore);
  return restore;
}
