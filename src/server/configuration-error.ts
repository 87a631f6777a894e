/**
 * The error for an invalid configuration, which the operator must fix. Its message names the flag.
 */
export class ConfigurationError extends Error {
  override readonly name = "ConfigurationError";
}

export function refuse(flag: string, why: string): never {
  throw new ConfigurationError(`--${flag}: ${why}`);
}

/** Parses a boolean flag, whose value may also be text such as `false`. */
export function isOn(flag: string, value: boolean | string | undefined): boolean {
  if (typeof value !== "string") return value === true;
  const text = value.toLowerCase();
  if (["true", "t", "1"].includes(text)) return true;
  if (["false", "f", "0", ""].includes(text)) return false;
  return refuse(flag, `"${value}" must be true or false`);
}

/**
 * Formats a read error. Node's message does not always name the file, so the name is added here.
 */
export const unreadable = (file: string, { message }: Error): string =>
  `${file} cannot be read: ${message.replace(/, \w+( '.*')?$/, "")}`;
