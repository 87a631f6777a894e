/** A secured cluster with an application's user and programs, which exists for one test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { ROOT } from "../../tidy/repository.js";
import { Cluster } from "../harness/cluster.js";
import { type Build, buildWorkers } from "../mixes/build.js";
import { replaceFile } from "./certificates.js";
import { Fleet } from "./fleet.js";
import { bearer, COMMIT_MS, SecuredCluster } from "./secured-cluster.js";

/** Longer than the waits of a failing test, which report more than a timeout does. */
export const TIMEOUT_MS = 15 * 60_000;

/** The names that the programs and the commands use. */
const PREFIXES = [
  ...["lock-", "outer-", "inner/", "leader-", "doc/", "feed/", "mails/", "publish/"],
  ...["held/", "tick/", "alarm/", ".holdfast/crontabs/alarm/", ".holdfast/notify/team/app/"],
];

export interface Token {
  readonly id: number;
  readonly token: string;
}

export class Installation {
  readonly site: SecuredCluster;
  readonly #build: Build;
  readonly #tokenFile: string;
  #fleet: Fleet | null = null;

  constructor(site: SecuredCluster, build: Build) {
    this.site = site;
    this.#build = build;
    this.#tokenFile = join(site.cluster.directory, "app.token");
  }

  get fleet(): Fleet {
    if (this.#fleet === null) throw new Error("the programs have not been started");
    return this.#fleet;
  }

  /** Starts the nodes with `server`, and creates the user `app` with the role `worker`. */
  async start(server?: string): Promise<void> {
    const { site } = this;
    await site.start(server);
    await site.call("user.add", { user: "app" });
    await this.addRole("worker");
    await site.call("user.grant", { user: "app", role: "worker" });
    // The host's certificate names no user, so the programs depend on their login.
    site.certificates.issue("client", "host");
    const startMs = performance.now();
    await site.call("kv.put", { key: "delayed", value: "" });
    expect(performance.now() - startMs).toBeGreaterThan(COMMIT_MS);
  }

  /** Creates a role with the permissions that the programs need. */
  async addRole(role: string): Promise<void> {
    await this.site.call("role.add", { role });
    const verbs = ["read", "write"];
    for (const prefix of PREFIXES) await this.site.call("role.grant", { role, verbs, prefix });
  }

  /** Creates a token for `app`, and writes it to the programs' token file. */
  async giveToken(ttl = "90d"): Promise<Token> {
    const created = await this.site.run<Token>(["token", "create", "--for=app", `--ttl=${ttl}`]);
    replaceFile(this.#tokenFile, created.token);
    return created;
  }

  async revoke({ id, token }: Token): Promise<void> {
    await this.site.respondsWith(200, bearer(token));
    await this.site.run(["token", "revoke", String(id)]);
    await this.site.respondsWith(401, bearer(token));
  }

  /** Starts the fleet, by default with the token file and the host's certificate. */
  async startFleet(login?: Record<string, string>): Promise<void> {
    const { site } = this;
    const env = {
      ...site.environment("host"),
      ...(login ?? { HOLDFAST_AUTH_TOKEN_FILE: this.#tokenFile }),
    };
    // The versions of the keys count the writes of one fleet.
    const { revision } = await site.call<{ revision: number }>("kv.delete", { prefix: "doc/" });
    this.#fleet = new Fleet(site, env, revision + 1);
    await this.#fleet.start(this.#build, env);
  }

  async restartFleet(login?: Record<string, string>): Promise<void> {
    await this.fleet.finish();
    await this.startFleet(login);
  }

  describe(): string {
    return this.#fleet?.describe() ?? "the programs were not started";
  }

  async close(): Promise<void> {
    await this.#fleet?.kill();
    await this.site.close();
  }
}

/** Builds the programs once for a test file. The result starts an installation for one test. */
export function installations(
  buildIn = (folder: string) =>
    buildWorkers(resolve(process.env.MAINTENANCE_BUILD ?? ROOT), folder),
): (firstServer?: string) => Promise<Installation> {
  let folder: string;
  let build: Build;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "holdfast-maintenance-"));
    build = await buildIn(folder);
  }, TIMEOUT_MS);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  return async firstServer => {
    const { server } = build;
    const installation = new Installation(new SecuredCluster(await Cluster.plan(0), server), build);
    onTestFinished(async ({ task }) => {
      if (task.result?.state === "fail") console.error(installation.describe());
      await installation.close();
    });
    await installation.start(firstServer);
    return installation;
  };
}
