/** A PostgreSQL server for one test: on loopback, empty, and removed afterwards. */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { dirname, join } from "node:path";
import postgres, { type Sql } from "postgres";
import { pathOf } from "../../../scripts/test/programs.js";
import { freePorts } from "./ports.js";
import { until } from "./until.js";

/** The folder that contains `postgres` and `initdb`. */
export const postgresPrograms = (): string => dirname(realpathSync(pathOf("postgres")));

/** The user that runs the server, which refuses to run as root. */
export function postgresUser(): { readonly uid: number; readonly gid: number } {
  const { uid, gid } = userInfo();
  if (uid !== 0) return { uid, gid };
  const id = (what: string) => Number(execFileSync("id", [what, "postgres"], { stdio: "pipe" }));
  return { uid: id("-u"), gid: id("-g") };
}

export interface PostgresUnderTest {
  /** Environment variables for all its clients. */
  readonly env: Readonly<Record<string, string>>;
  readonly sql: Sql;
  stop(): Promise<void>;
}

export async function startPostgres(): Promise<PostgresUnderTest> {
  const [programs, user] = [postgresPrograms(), postgresUser()];
  const directory = mkdtempSync(join(tmpdir(), "holdfast-postgres-"));
  chownSync(directory, user.uid, user.gid);
  const as = { ...user, cwd: directory, stdio: "ignore" } as const;
  const data = join(directory, "data");
  const initial = ["-D", data, "-U", "holdfast", "-A", "trust", "-E", "UTF8", "--locale=C"];
  execFileSync(join(programs, "initdb"), [...initial, "--no-sync"], as);
  const [port = 0] = await freePorts(1);
  const settings = [
    `port=${port}`,
    "listen_addresses=127.0.0.1",
    "unix_socket_directories=",
    "fsync=off",
  ];
  const flags = ["-D", data, ...settings.flatMap(setting => ["-c", setting])];
  const server = spawn(join(programs, "postgres"), flags, as);
  const sql = postgres({ host: "127.0.0.1", port, user: "holdfast", database: "postgres" });
  const stop = async (): Promise<void> => {
    await sql.end({ timeout: 1 });
    await ended(server);
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    await until("PostgreSQL to answer", () => sql`select 1`, 60_000);
  } catch (error) {
    await stop();
    throw error;
  }
  const env = {
    PGHOST: "127.0.0.1",
    PGPORT: String(port),
    PGUSER: "holdfast",
    PGDATABASE: "postgres",
  };
  return { env, sql, stop };
}

/** On SIGQUIT it ends at once, with its child processes. */
async function ended(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exit = once(server, "exit");
  server.kill("SIGQUIT");
  await exit;
}
