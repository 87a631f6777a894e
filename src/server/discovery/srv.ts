/**
 * Reads the members from the SRV records `_etcd-server._tcp.DOMAIN` and, for members with TLS,
 * `_etcd-server-ssl._tcp.DOMAIN`. All nodes must derive the same name for a member, so a member's
 * name is the first label of its host name.
 */
import type { SrvRecord } from "node:dns";
import { ConfigurationError } from "../configuration-error.js";

/** Either `dns.promises` or a Resolver that uses other name servers. */
export interface SrvResolver {
  resolveSrv(name: string): Promise<SrvRecord[]>;
}

export interface SrvMember {
  readonly name: string;
  readonly url: string;
}

const ABSENT: readonly unknown[] = ["ENOTFOUND", "ENODATA"];

/**
 * Returns an empty list if the name does not exist. Other errors are treated as temporary, because
 * the network may still be starting.
 */
async function recordsOf(resolver: SrvResolver, name: string): Promise<readonly SrvRecord[]> {
  try {
    return await resolver.resolveSrv(name);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (ABSENT.includes(code)) return [];
    throw new Error(`${name} cannot be looked up: ${message}`);
  }
}

/**
 * Returns the members sorted by name. `service` is appended to `etcd-server` in the record names.
 */
export async function srvMembers(
  resolver: SrvResolver,
  domain: string,
  service: string,
): Promise<readonly SrvMember[]> {
  const names = ["-ssl", ""].map(tls => `_etcd-server${tls}${service}._tcp.${domain}`);
  const records = (await Promise.all(names.map(name => recordsOf(resolver, name)))).flat();
  if (records.length === 0)
    throw new ConfigurationError(
      `--discovery-srv: found no SRV records for ${names.join(" or ")}; specify the fully ` +
        "qualified domain, because search domains are not applied",
    );
  const hosts = records.map(({ name, port }) => `${name.replace(/\.$/, "").toLowerCase()}:${port}`);
  const members = [...new Set(hosts)].map(host => ({
    name: host.split(/[.:]/, 1)[0] ?? host,
    url: `http://${host}`,
  }));
  members.sort((a, b) => (a.name < b.name ? -1 : 1));
  const twice = members.find(({ name }, at) => members[at + 1]?.name === name);
  if (twice === undefined) return members;
  throw new ConfigurationError(
    `--discovery-srv: two host names begin with ${twice.name}, so their members would have ` +
      "the same name",
  );
}
