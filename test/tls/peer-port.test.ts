/** TLS between members, at the network port. */
import { afterAll, afterEach, expect, test, vi } from "vitest";
import type { Address, Connection, Listener } from "../../src/base/network.js";
import { configurationFrom } from "../../src/server/configuration.js";
import { createNetwork, type PeerTls } from "../../src/server/network/index.js";
import { HostNames } from "../../src/server/network/names.js";
import { Authority, type Issued } from "./authority.js";

const authority = new Authority();
const foreign = new Authority("another CA");
const member = authority.issue("n1");
const misnamed = authority.issue("n2", "DNS:n2.example");
const stranger = foreign.issue("n3");

const open: { close?: (done: () => void) => void; destroy?: () => void }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) (one.destroy ?? one.close)?.call(one, () => {});
});
afterAll(() => {
  authority.remove();
  foreign.remove();
});

const refused = vi.fn();
const tlsWith = ({ cert, key }: Issued, allowsPlain = false, ca = authority.ca): PeerTls => ({
  certificates: { cert, key, ca, minVersion: "TLSv1.3" },
  allowedNames: null,
  acceptsAnyone: false,
  allowsPlain,
  refused,
});
const network = (tls: PeerTls | null) => createNetwork(new HostNames(), tls);

/** A member that echoes what it receives. */
async function echo(tls: PeerTls | null): Promise<Address> {
  const accepted = (connection: Connection): void => {
    open.push(connection);
    connection.start({
      received: chunk => void connection.write([chunk]),
      drained: () => {},
      closed: () => {},
    });
  };
  const listener = await new Promise<Listener | null>(resolve =>
    network(tls).listen({ host: "127.0.0.1", port: 0 }, accepted, (_, one) => resolve(one)),
  );
  if (listener === null) throw new Error("it does not listen");
  open.push(listener);
  return listener.address;
}

/** The echo of `bytes` bytes, or why there is no connection, or how it ended. */
function exchange(from: ReturnType<typeof network>, to: Address, bytes = 10): Promise<string> {
  return new Promise(resolve => {
    from.connect(to, 5_000, (error, connection) => {
      if (connection === null) return resolve(`no connection: ${error?.message}`);
      open.push(connection);
      let left = bytes;
      connection.start({
        received: chunk => {
          left -= chunk.length;
          if (left === 0) resolve("echoed");
        },
        drained: () => {},
        closed: reason => resolve(reason),
      });
      connection.write([Buffer.alloc(bytes, 1)]);
    });
  });
}

test("members with certificates of one CA reach each other", async () => {
  const to = await echo(tlsWith(member));
  expect(await exchange(network(tlsWith(member)), to, 3_000_000)).toBe("echoed");
  // The dialling member need not have the name of its certificate; the one that is dialled must.
  expect(await exchange(network(tlsWith(misnamed)), to)).toBe("echoed");
  const wrong = await exchange(network(tlsWith(member)), await echo(tlsWith(misnamed)));
  expect(wrong).toMatch(/^no connection: TLS: .*n2\.example/);
});

test("a certificate that is for servers or for clients alone is refused with what it needs", async () => {
  const needed = /extendedKeyUsage must include both serverAuth and clientAuth/;
  const server = tlsWith(authority.issue("n4", undefined, "serverAuth"));
  expect(await exchange(network(server), await echo(tlsWith(member)))).not.toBe("echoed");
  expect(refused).toHaveBeenLastCalledWith("127.0.0.1", expect.stringMatching(needed));
  const client = tlsWith(authority.issue("n5", undefined, "clientAuth"));
  expect(await exchange(network(tlsWith(member)), await echo(client))).toMatch(needed);
});

test("where members have certain names, others with certificates of their CA are refused", async () => {
  const strict = { ...tlsWith(member), allowedNames: ["n1", "n4"] };
  expect(await exchange(network(strict), await echo(strict))).toBe("echoed");
  const other = tlsWith(authority.issue("web"));
  expect(await exchange(network(other), await echo(strict))).not.toBe("echoed");
  expect(refused).toHaveBeenLastCalledWith("127.0.0.1", expect.stringContaining("for web"));
  expect(await exchange(network(strict), await echo(other))).toMatch(/^no connection: .*for web/);
});

test("members with certificates of their own, and no CA, reach each other and nobody without TLS", async () => {
  const [one, other] = [tlsWith(member), tlsWith(stranger)].map(tls => ({
    ...tls,
    certificates: { ...tls.certificates, ca: undefined },
    acceptsAnyone: true,
  })) as [PeerTls, PeerTls];
  expect(await exchange(network(other), await echo(one))).toBe("echoed");
  expect(await exchange(network(null), await echo(one))).toMatch(/^(ended|reset)$/);
  expect(await exchange(network(tlsWith(member)), await echo(other))).toMatch(/^no connection/);
});

test("a member of another CA is refused on either side, and the log has the reason", async () => {
  const to = await echo(tlsWith(member));
  // It would trust our certificates.
  const trusting = tlsWith(stranger, false, authority.ca);
  expect(await exchange(network(trusting), to)).toMatch(/^(ended|reset)$/);
  expect(refused).toHaveBeenLastCalledWith(
    "127.0.0.1",
    expect.stringMatching(/^its certificate is not accepted: [A-Z_]+$/),
  );
  const toStranger = await echo(tlsWith(stranger, false, foreign.ca));
  expect(await exchange(network(tlsWith(member)), toStranger)).toMatch(/^no connection: TLS: /);
});

test("data written before a connection is closed arrives", async () => {
  const bytes = 3_000_000;
  let got = 0;
  const done = new Promise<void>(resolve => {
    const accepted = (connection: Connection): void =>
      connection.start({
        received: chunk => {
          got += chunk.length;
        },
        drained: () => {},
        closed: () => resolve(),
      });
    const tls = tlsWith(member);
    network(tls).listen({ host: "127.0.0.1", port: 0 }, accepted, (_, listener) => {
      if (listener === null) return;
      open.push(listener);
      network(tls).connect(listener.address, 5_000, (_error, connection) => {
        connection?.start({ received: () => {}, drained: () => {}, closed: () => {} });
        connection?.write([Buffer.alloc(bytes)]);
        connection?.close();
      });
    });
  });
  await done;
  expect(got).toBe(bytes);
});

test("members without TLS are refused, except while a cluster migrates to it", async () => {
  const strict = await echo(tlsWith(member));
  expect(await exchange(network(null), strict)).toMatch(/^(ended|reset)$/);
  expect(refused).toHaveBeenLastCalledWith("127.0.0.1", "it does not use TLS");
  const moving = network(tlsWith(member, true));
  expect(await exchange(network(null), await echo(tlsWith(member, true)))).toBe("echoed");
  expect(await exchange(moving, strict)).toBe("echoed");
});

test("insecure combinations of certificates are refused", () => {
  const files = { peerCertFile: "a", peerKeyFile: "b", peerTrustedCaFile: "c" };
  const listenPeerUrls = "https://10.0.0.1:2380";
  const configure = (flags: Parameters<typeof configurationFrom>[0]) => () =>
    configurationFrom({ name: "n1", ...flags });
  const { listenPeer, initialCluster } = configure({ ...files, listenPeerUrls })();
  // Members do not store the scheme of each other's addresses.
  expect([listenPeer[0]?.url, initialCluster[0]?.peerUrls]).toEqual([
    "http://10.0.0.1:2380",
    ["http://10.0.0.1:2380"],
  ]);
  expect(configure({ ...files, listenPeerUrls, peerTls: "prefer" })).toThrow(/open to anyone/);
  expect(configure({ listenPeerUrls: "https://127.0.0.1:2380" })).toThrow(/needs --peer-cert-file/);
  const own = { peerAutoTls: true };
  expect(configure({ ...own, listenPeerUrls: "https://127.0.0.1:2380" })).not.toThrow();
  expect(configure({ ...own, listenPeerUrls })).toThrow(/open to anyone/);
  expect(configure({ ...own, peerTrustedCaFile: "c" })).toThrow(/needs --peer-cert-file/);
  expect(configure({ peerCertFile: "a", peerKeyFile: "b" })).toThrow(/--peer-trusted-ca-file/);
  expect(configure({ ...files, peerClientCertAuth: "false" })).toThrow(/cannot be disabled/);
  expect(configure({ ...files, peerTls: "off" })).toThrow(/must be prefer or require/);
});
