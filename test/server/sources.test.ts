/** `ETCD_*` variables, their precedence, and settings that must not lead to a cluster of one. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ConfigurationError, configurationFrom } from "../../src/server/configuration.js";
import { rejectEtcdData } from "../../src/server/etcd-data.js";
import { SHARED_FLAGS } from "../../src/server/etcd-variables.js";
import { FLAG_NAMES } from "../../src/server/flags.js";
import { rejectLostSettings, rejectMovedDirectory } from "../../src/server/lost-settings.js";
import { readSources, withOrigin } from "../../src/server/sources.js";
import { IDENTITY_NAME } from "../../src/storage/names.js";

const directory = mkdtempSync(join(tmpdir(), "holdfast-sources-"));
afterAll(() => rmSync(directory, { recursive: true }));

function fileOf(text: string): string {
  const path = join(directory, "node.yaml");
  writeFileSync(path, text);
  return path;
}

const MEMBERS = "a=http://127.0.0.1:1,b=http://127.0.0.1:2,c=http://127.0.0.1:3";
const UNIT = {
  ETCD_NAME: "a\r",
  ETCD_LISTEN_PEER_URLS: "http://127.0.0.1:1",
  ETCD_INITIAL_CLUSTER: MEMBERS,
  ETCD_HEARTBEAT_INTERVAL: "100",
  ETCD_SNAPSHOT_COUNT: "100",
  ETCD_DISCOVERY: "",
};

test("a unit that has only ETCD_ variables configures a member of its cluster", () => {
  const { flags } = readSources({}, UNIT);
  expect(configurationFrom(flags).initialCluster.map(({ name }) => name)).toEqual(["a", "b", "c"]);
  expect(flags).toMatchObject({
    name: "a",
    heartbeatInterval: "100",
    ofEtcd: { "snapshot-count": "100" },
  });
  expect(FLAG_NAMES).toEqual(expect.arrayContaining([...SHARED_FLAGS]));
});

test("flags and the file take precedence over ETCD_ variables", () => {
  const ETCD_CONFIG_FILE = fileOf("name: of-file\ndiscovery-srv: example.com\n");
  const variables = { ...UNIT, ETCD_CONFIG_FILE, ETCD_LOG_LEVEL: "debug" };
  const { flags } = readSources({ logLevel: "warn" }, variables);
  expect(flags).toMatchObject({ name: "of-file", logLevel: "warn", discoverySrv: "example.com" });
  expect(flags.initialCluster).toBeUndefined();
});

test("service links, versions and flags that etcd lacks are not settings", () => {
  const sources = readSources(
    {},
    {
      ETCD_VERSION: "3.5.0",
      ETCD_PORT: "tcp://10.0.0.1:2379",
      ETCD_SERVICE_HOST: "10.0.0.1",
      ETCD_DISCOVERY_PORT_2379_TCP_ADDR: "10.0.0.1",
      ETCDCTL_API: "3",
      ETCD_INSECURE: "true",
    },
  );
  expect(sources.flags).toEqual({});
  expect(sources.unknownVariables).toEqual(["ETCD_INSECURE"]);
});

test("the nodes of holdfast dev do not read ETCD_ variables", () => {
  expect(readSources({ supervised: true }, UNIT).flags).toEqual({ supervised: true });
});

test("an error names the variable that caused it", () => {
  const sources = readSources({}, { ETCD_PROXY: "on" });
  expect(() => configurationFrom(sources.flags)).toThrow(/^--proxy: /);
  const error = withOrigin(new ConfigurationError("--proxy: unsupported"), sources);
  expect(String(error)).toContain("(set by ETCD_PROXY)");
});

test.each(["", "# nothing yet\n", "name:\n", "snapshot-count: 10\n"])(
  "the file %j starts no cluster of one, unless the members are named elsewhere",
  text => {
    const configFile = fileOf(text);
    expect(() => rejectLostSettings(readSources({ configFile }, {}))).toThrow("cluster of one");
    expect(() => rejectLostSettings(readSources({ configFile }, UNIT))).not.toThrow();
  },
);

test("a misspelt variable for the members starts no cluster of one", () => {
  const start = (name: string) => () => rejectLostSettings(readSources({}, { [name]: MEMBERS }));
  expect(start("ETCD_INITAL_CLUSTER")).toThrow("did you mean ETCD_INITIAL_CLUSTER?");
  expect(start("HOLDFAST_INITIALCLUSTER")).toThrow("did you mean HOLDFAST_INITIAL_CLUSTER?");
  expect(start("ETCD_ENDPOINTS")).not.toThrow();
});

test("etcd's default directory is found, and an existing member beside it keeps starting", () => {
  const name = join(directory, "n1");
  const configuration = { ...configurationFrom({}), name, dataDirectory: `${name}.holdfast` };
  mkdirSync(`${name}.etcd/member/wal`, { recursive: true });
  expect(() => rejectEtcdData(configuration)).toThrow("n1.etcd contains etcd's data");
  mkdirSync(configuration.dataDirectory);
  writeFileSync(join(configuration.dataDirectory, IDENTITY_NAME), "");
  expect(() => rejectEtcdData(configuration)).not.toThrow();
});

test.each(["ETCD", "HOLDFAST"])("an empty %s_INITIAL_CLUSTER starts no cluster of one", prefix => {
  const name = `${prefix}_INITIAL_CLUSTER`;
  const variables = { [name]: "" };
  expect(() => rejectLostSettings(readSources({}, variables))).toThrow(`${name} is empty`);
  expect(() =>
    rejectLostSettings(readSources({ initialCluster: MEMBERS }, variables)),
  ).not.toThrow();
});

test("ETCD_ variables do not move a member that has run without them to an empty directory", () => {
  const start = (given: object, variables: Record<string, string>, existing: string[]) => () =>
    rejectMovedDirectory(readSources(given, variables), path => existing.includes(path));
  expect(start({}, { ETCD_DATA_DIR: "new" }, ["default.holdfast"])).toThrow(
    "default.holdfast holds",
  );
  expect(start({}, { ETCD_NAME: "a" }, ["default.holdfast"])).toThrow("a.holdfast");
  expect(start({ name: "b" }, { ETCD_DATA_DIR: "new" }, ["b.holdfast"])).toThrow(
    "b.holdfast holds",
  );
  expect(start({}, { ETCD_DATA_DIR: "new" }, ["default.holdfast", "new"])).not.toThrow();
  expect(start({}, { ETCD_DATA_DIR: "new" }, [])).not.toThrow();
  expect(start({ dataDir: "own" }, { ETCD_NAME: "a" }, ["default.holdfast"])).not.toThrow();
});
