type Given<T> = { readonly [Name in keyof T]?: Exclude<T[Name], undefined> };

/**
 * Removes undefined fields, so that a field omitted from a request is also omitted from the
 * command.
 */
export const given = <T extends object>(fields: T): Given<T> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Given<T>;
