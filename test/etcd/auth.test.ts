/**
 * Users and roles as etcd's own programs know them, and the errors they get when a right is
 * missing.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { buildGoProgram, output } from "./programs.js";

const program = await buildGoProgram();

describe("with users", () => {
  let cluster: Cluster;
  let endpoint: string;
  /** What it says, also when it fails. */
  const etcdctl = (user: string, ...words: string[]): Promise<string> => {
    const login = user === "" ? [] : [`--user=${user}:secret`];
    // It has two seconds for a login, and checking a password takes a while on a busy machine.
    const flags = [`--endpoints=${endpoint}`, "--dial-timeout=20s", "--command-timeout=20s"];
    return output(pathOf("etcdctl"), [...flags, ...login, ...words]).catch(
      (error: { stdout: string; stderr: string }) => error.stdout + error.stderr,
    );
  };

  beforeAll(async () => {
    cluster = await Cluster.start(1);
    endpoint = new URL(cluster.endpoints[0] ?? "").host;
    await etcdctl("", "user", "add", "root:secret");
    await etcdctl("", "user", "add", "ana:secret");
    await etcdctl("", "role", "add", "notes");
    await etcdctl("", "role", "grant-permission", "notes", "readwrite", "notes/", "--prefix=true");
    await etcdctl("", "role", "grant-permission", "notes", "readwrite", "/app/", "--prefix=true");
    await etcdctl("", "role", "grant-permission", "notes", "readwrite", "/single/key");
    await etcdctl("", "user", "grant-role", "ana", "notes");
    expect(await etcdctl("", "auth", "enable")).toContain("Authentication Enabled");
  });
  afterAll(async () => {
    await cluster.close();
  });

  test("etcdctl is served what the user may do", async () => {
    expect(await etcdctl("ana", "put", "notes/a", "1")).toBe("OK\n");
    expect(await etcdctl("ana", "get", "--prefix", "notes/")).toBe("notes/a\n1\n");
    expect(await etcdctl("ana", "put", "other", "1")).toContain("permission denied");
    expect(await etcdctl("ana", "user", "list")).toContain("permission denied");
    expect(await etcdctl("ana", "endpoint", "hashkv")).toContain("permission denied");
    expect(await etcdctl("root", "endpoint", "hashkv")).toMatch(/, \d+\n$/);
    expect(await etcdctl("", "get", "notes/a")).toContain("user name is empty");
    const wrong = ["--user=ana:wrong", "get", "notes/a"];
    expect(await etcdctl("", ...wrong)).toContain("authentication failed");
  });

  test("the v2 API needs no right to the parents of a key", async () => {
    const ask = async (method: string, path: string, form = {}, user = "ana") => {
      const login = Buffer.from(`${user}:secret`).toString("base64");
      const response = await fetch(`http://${endpoint}/v2/keys${path}`, {
        method,
        headers: user === "" ? {} : { authorization: `Basic ${login}` },
        ...(method === "PUT" || method === "POST" ? { body: new URLSearchParams(form) } : {}),
      });
      const { errorCode, cause } = (await response.json()) as Record<string, unknown>;
      return errorCode === undefined ? response.status : [response.status, errorCode, cause];
    };
    expect(await ask("PUT", "/app/a", { value: "1" })).toBe(201);
    expect(await ask("PUT", "/app/b/c", { value: "1", ttl: "60" })).toBe(201);
    expect(await ask("POST", "/app/queue", { value: "1" })).toBe(201);
    expect(await ask("PUT", "/app/a", { prevValue: "2" })).toEqual([412, 101, "[2 != 1]"]);
    expect(await ask("GET", "/app/b?recursive=true")).toBe(200);
    expect(await ask("DELETE", "/app/b?recursive=true")).toBe(200);
    expect(await ask("PUT", "/single/key", { value: "1" })).toBe(201);
    expect(await ask("GET", "/single/key")).toBe(200);
    expect(await ask("DELETE", "/single/key")).toBe(200);
    const refused = [401, 110, "Insufficient credentials"];
    expect(await ask("PUT", "/other", { value: "1" })).toEqual(refused);
    expect(await ask("GET", "/app")).toEqual(refused);
    expect(await ask("GET", "/other?wait=true")).toEqual(refused);
    expect(await ask("GET", "/app/a", {}, "")).toEqual(refused);
    expect(await ask("GET", "/", {}, "root")).toBe(200);
  });

  test("etcdctl shows and changes users and roles", async () => {
    expect(await etcdctl("root", "user", "list")).toBe("ana\nroot\n");
    expect(await etcdctl("root", "user", "get", "ana")).toContain("Roles: notes");
    expect(await etcdctl("root", "role", "get", "notes")).toContain(
      "[notes/, notes0) (prefix notes/)",
    );
    await etcdctl("root", "role", "revoke-permission", "notes", "notes/", "--prefix=true");
    expect(await etcdctl("ana", "get", "notes/a")).toContain("permission denied");
    expect(await etcdctl("root", "user", "delete", "root")).toContain("invalid auth management");
  });

  test("etcd's Go client logs in", async () => {
    await etcdctl("root", "role", "add", "all");
    await etcdctl("root", "role", "grant-permission", "all", "readwrite", "", "--from-key");
    await etcdctl("root", "user", "add", "bo:secret");
    await etcdctl("root", "user", "grant-role", "bo", "all");
    const notes = (user: string) => output(program, ["notes", endpoint], { PROGRAM_USER: user });
    expect(await notes("bo:secret")).toContain("PUT name 28\nDELETE name \n");
    await expect(notes("ana:secret")).rejects.toMatchObject({
      stderr: expect.stringContaining("permission denied"),
    });
  });
});
