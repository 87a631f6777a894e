/** Copies a real etcd that requires TLS, a client certificate and a login, and has no gateway. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { EtcdClient } from "../../src/etcd/client/client.js";
import { readPosition } from "../../src/etcd/client/reads.js";
import { endAll, holdfast, type RunOptions } from "../e2e/cli/holdfast.js";
import { until } from "../e2e/harness/until.js";
import { Authority, type Issued } from "../tls/authority.js";
import { output } from "./programs.js";
import { RealEtcd } from "./real-etcd.js";

describe("copying a protected etcd", () => {
  let authority: Authority;
  let etcd: RealEtcd;
  /** Client certificates. etcd takes the user from the common name, unless there is a login. */
  let root: Issued;
  let stranger: Issued;
  let files = 0;

  const tls = ({ certFile, keyFile }: Issued): string[] => [
    `--cacert=${authority.caFile}`,
    `--cert=${certFile}`,
    `--key=${keyFile}`,
  ];
  const etcdctl = (...words: string[]): Promise<string> =>
    output(pathOf("etcdctl"), [
      ...[`--endpoints=${etcd.url}`, "--dial-timeout=20s", "--command-timeout=30s"],
      ...tls(root),
      ...words,
    ]);
  const copy = (flags: readonly string[], options?: RunOptions) => {
    const file = join(authority.directory, `${files++}.backup`);
    return holdfast(["backup", "from-etcd", etcd.url, file, ...flags], options);
  };

  beforeAll(async () => {
    authority = new Authority();
    const server = authority.issue("etcd");
    [root, stranger] = [authority.issue("root"), authority.issue("stranger")];
    etcd = await RealEtcd.start("protected", [
      `--cert-file=${server.certFile}`,
      `--key-file=${server.keyFile}`,
      `--trusted-ca-file=${authority.caFile}`,
      "--client-cert-auth",
      "--enable-grpc-gateway=false",
      "--bcrypt-cost=4",
    ]);
    await until("etcd to be ready", () => etcdctl("put", "a", "1"));
    await etcdctl("user", "add", "root:secret");
    await etcdctl("user", "add", "reader:pass:word");
    await etcdctl("role", "add", "all");
    await etcdctl("role", "grant-permission", "all", "read", "", "--prefix");
    await etcdctl("user", "grant-role", "reader", "all");
    await etcdctl("auth", "enable");
  });
  afterAll(async () => {
    endAll();
    await etcd?.close();
    authority.remove();
  });

  test("logs in with a certificate, and names the users and roles that stay behind", async () => {
    const { out, err } = await copy([...tls(root), "--json"]);
    expect(JSON.parse(out)).toMatchObject({
      keys: 1,
      notCopied: { users: ["reader", "root"], roles: ["all", "root"] },
    });
    expect(err).toContain("warning: the restored cluster allows every client everything");
  });

  test("reads etcdctl's variables, and a password from standard input", async () => {
    const environment = {
      ETCDCTL_CACERT: authority.caFile,
      ETCDCTL_CERT: stranger.certFile,
      ETCDCTL_KEY: stranger.keyFile,
      ETCDCTL_USER: "reader",
    };
    const { code, out } = await copy([], { environment, input: "pass:word\r\n" });
    expect([code, out]).toEqual([0, expect.stringContaining("users, which only root may list")]);
  });

  test("explains why etcd cannot be read", async () => {
    const environment = { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "false" };
    const failures = await Promise.all([
      copy(tls(root).slice(1), { environment }),
      copy(tls(root).slice(0, 1)),
      copy(tls(stranger)),
      copy([...tls(stranger), "--user=root:wrong"]),
      copy([...tls(stranger), "--user=root"], { input: Buffer.from("secret\n", "utf16le") }),
    ]);
    expect(failures.map(({ code, err }) => [code, err])).toEqual([
      [3, expect.stringContaining("--cacert")],
      [3, expect.stringContaining("--cert and --key")],
      [4, expect.stringContaining("must be allowed to read all keys")],
      [4, expect.stringContaining("Check --user and --password")],
      [2, expect.stringContaining("the password is not UTF-8 text")],
    ]);
  });

  test("logs in again when its token is no longer valid", async () => {
    const client = new EtcdClient({
      endpoints: [etcd.url],
      tls: { ca: authority.ca, cert: stranger.cert, key: stranger.key },
      login: { name: "root", password: "secret" },
      dialTimeoutMs: 30_000,
      silenceMs: 30_000,
      retryAfterMs: 0,
    });
    onTestFinished(() => client.close());
    const position = await readPosition(client);
    // Disabling authentication discards all tokens, just as their expiry does.
    await etcdctl("auth", "disable");
    await etcdctl("auth", "enable");
    expect(await readPosition(client)).toEqual(position);
  });
});
