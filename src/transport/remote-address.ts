/**
 * Returns the IP address of the other end of a connection, or "" if the address is unknown. A
 * listener that accepts both IP versions reports an IPv4 address as `::ffff:10.0.0.1`. The prefix
 * is removed, so that logs and per-address limits see the same address on every listener.
 */
export const remoteAddressOf = ({
  remoteAddress = "",
}: {
  readonly remoteAddress?: string | undefined;
}): string => remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
