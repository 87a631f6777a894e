type Given<T> = { readonly [Name in keyof T]?: Exclude<T[Name], undefined> };

/**
 * Removes undefined fields, so that a field omitted from a request is also omitted from the
 * command.
 */
export function given<T extends object>(fields: T): Given<T> {
  const defined: Partial<T> = {};
  for (const name of Object.keys(fields) as (keyof T)[])
    if (fields[name] !== undefined) defined[name] = fields[name];
  return defined as Given<T>;
}
