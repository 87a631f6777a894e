/** Converts a byte string to text. Invalid UTF-8 becomes U+FFFD, as in etcd. */
export const textOf = (bytes: string): string => Buffer.from(bytes, "latin1").toString("utf8");
