/** A configuration that the operator must change. The message names the flag. */
export class ConfigurationError extends Error {
  override readonly name = "ConfigurationError";
}

export function refuse(flag: string, why: string): never {
  throw new ConfigurationError(`--${flag}: ${why}`);
}

/** The value of a flag that is on or off. A variable may also be set to a text like `false`. */
export function isOn(flag: string, value: boolean | string | undefined): boolean {
  if (typeof value !== "string") return value === true;
  const text = value.toLowerCase();
  if (["true", "t", "1"].includes(text)) return true;
  if (["false", "f", "0", ""].includes(text)) return false;
  return refuse(flag, `"${value}" is neither true nor false`);
}

/**
 * Why `file` cannot be read: Node's message, without the call. It names the file only sometimes.
 */
export const unreadable = (file: string, { message }: Error): string =>
  `${file} cannot be read: ${message.replace(/, \w+( '.*')?$/, "")}`;
