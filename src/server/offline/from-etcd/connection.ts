/** Turns etcdctl's connection flags into a client, and the client's errors into advice. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { NOT_UTF_8, parseEndpoint, pemText } from "holdfast-protocol";
import { ConnectionError } from "../../../etcd/client/channel.js";
import {
  EtcdClient,
  type EtcdClientOptions,
  UnreachableError,
} from "../../../etcd/client/client.js";
import { RpcError } from "../../../etcd/grpc/status.js";
import { isOn, unreadable } from "../../configuration-error.js";
import { CommandError } from "../failure.js";

export interface ConnectionFlags {
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly insecureSkipTlsVerify?: boolean | string;
  readonly user?: string;
  readonly password?: string;
  readonly dialTimeout: number;
  readonly commandTimeout: number;
}

const RETRY_AFTER_MS = 1_500;

const invalid = (message: string): CommandError => new CommandError("INVALID_PARAMETER", message);

/** Runs `use` with a client for `urls`, which are separated by commas. */
export async function withEtcd<T>(
  urls: string,
  flags: ConnectionFlags,
  use: (etcd: EtcdClient) => Promise<T>,
): Promise<T> {
  const etcd = new EtcdClient({
    endpoints: endpointsOf(urls, flags),
    tls: tlsOf(flags),
    login: await loginOf(flags),
    dialTimeoutMs: flags.dialTimeout,
    silenceMs: flags.commandTimeout,
    retryAfterMs: RETRY_AFTER_MS,
  });
  try {
    return await use(etcd);
  } catch (error) {
    if (error instanceof UnreachableError)
      throw new CommandError("UNAVAILABLE", `cannot read from etcd: ${withAdvice(error)}`);
    if (!(error instanceof RpcError)) throw error;
    const advice = REJECTIONS.find(([pattern]) => pattern.test(error.message))?.[1] ?? "";
    throw new CommandError("ETCD_REJECTED", `cannot read from etcd: ${error.message}${advice}`);
  } finally {
    etcd.close();
  }
}

const skipsVerification = (flags: ConnectionFlags): boolean =>
  isOn("insecure-skip-tls-verify", flags.insecureSkipTlsVerify);

/** As in etcdctl, an endpoint without a scheme uses TLS if any TLS flag is set. */
function endpointsOf(urls: string, flags: ConnectionFlags): string[] {
  const hasTls = (flags.cacert ?? flags.cert) !== undefined || skipsVerification(flags);
  return urls.split(",").map(given => {
    const text = given.trim().toLowerCase();
    if (text.includes("@")) throw invalid("the URL must not contain credentials; use --user");
    const endpoint = parseEndpoint(text);
    if (endpoint?.path !== "" || !URL.canParse(`http://${endpoint.authority}`))
      throw invalid(`"${given}" is not a valid endpoint; use a URL such as http://10.0.0.1:2379`);
    const isSecure = text.includes("://") ? endpoint.isSecure : hasTls;
    return `${isSecure ? "https" : "http"}://${endpoint.authority}`;
  });
}

function tlsOf(flags: ConnectionFlags): EtcdClientOptions["tls"] {
  const { cacert, cert: certFile, key: keyFile = certFile } = flags;
  const trust = {
    rejectUnauthorized: !skipsVerification(flags),
    ...(cacert === undefined ? {} : { ca: readPem("cacert", cacert) }),
  };
  if (keyFile === undefined) return trust;
  if (certFile === undefined) throw invalid("--key requires --cert");
  const [cert, key] = [readPem("cert", certFile), readPem("key", keyFile)];
  let isPair: boolean;
  try {
    isPair = new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
  } catch (error) {
    const { message } = error as Error;
    throw invalid(`--cert must be a certificate, and --key its unencrypted key: ${message}`);
  }
  if (!isPair) throw invalid(`${keyFile} is not the key of the certificate in ${certFile}`);
  return { ...trust, cert, key };
}

function readPem(flag: string, file: string): string {
  try {
    return pemText(file, readFileSync(file));
  } catch (caught) {
    const error = caught as NodeJS.ErrnoException;
    throw invalid(`--${flag}: ${error.syscall ? unreadable(file, error) : error.message}`);
  }
}

async function loginOf({ user, password }: ConnectionFlags): Promise<EtcdClientOptions["login"]> {
  if (user === undefined) {
    if (password !== undefined) throw invalid("--password requires --user");
    return null;
  }
  // As in etcdctl, a user name may contain a colon if the password is given separately.
  if (password !== undefined) return { name: user, password };
  const colon = user.indexOf(":");
  if (colon >= 0) return { name: user.slice(0, colon), password: user.slice(colon + 1) };
  return { name: user, password: await readPassword(user) };
}

/** Reads one line from standard input without echoing it. */
async function readPassword(user: string): Promise<string> {
  const { stdin, stderr } = process;
  const terminal = stdin.isTTY === true;
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: stdin, output, terminal });
  if (terminal) stderr.write(`Password for ${user} in etcd: `);
  try {
    for await (const line of lines) {
      // readline has replaced invalid bytes with U+FFFD.
      if (/[\0\ufffd]/.test(line)) throw invalid(`the password ${NOT_UTF_8}`);
      return line.replace(/^\ufeff/, "");
    }
    throw invalid(`no password was given for ${user}; use --password or ETCDCTL_PASSWORD`);
  } finally {
    lines.close();
    if (terminal) stderr.write("\n");
  }
}

const REJECTIONS: readonly (readonly [RegExp, string])[] = [
  [/user name is empty/, ". etcd requires a login; use --user or a client certificate"],
  [/permission denied/, ". The user must be allowed to read all keys, as root is"],
  [/authentication failed/, ". Check --user and --password"],
];

/** Each pattern is matched against the URL, the error code and the message. The first one wins. */
const CONNECTION_ADVICE: readonly (readonly [RegExp, string])[] = [
  [/ALTNAME/, "use a host name or address that etcd's certificate lists"],
  [/SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/, "pass the CA of etcd's certificate with --cacert"],
  [/ALERT/, "pass a client certificate that etcd trusts with --cert and --key"],
  [/no response/, "if etcd is only slow, raise --command-timeout"],
  [/^https:.*(WRONG_VERSION|before secure TLS)/, "if etcd does not use TLS, use http://"],
  [/^https:.*(closed|ECONNRESET|EPIPE)/, "check whether etcd requires --cert and --key"],
  [/^http:.*(closed|ECONNRESET|EPIPE|HTTP2)/, "use etcd's client port, with https:// for TLS"],
];

function withAdvice({ failures }: UnreachableError): string {
  const lines = [...failures].map(([url, error]) => {
    const text = error instanceof ConnectionError ? `${url} ${error.code} ${error.message}` : "";
    const advice = CONNECTION_ADVICE.find(([pattern]) => pattern.test(text))?.[1];
    return `${url}: ${error.message}${advice === undefined ? "" : ` (${advice})`}`;
  });
  return lines.join("; ");
}
