type Given<T> = { readonly [Name in keyof T]?: Exclude<T[Name], undefined> };

/** Removes undefined fields, so that a command omits whatever its request omitted. */
export const given = <T extends object>(fields: T): Given<T> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Given<T>;
