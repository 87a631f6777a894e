/**
 * The files in deploy/: every node gets a configuration that the server accepts, and reaches the
 * others under the names that Compose and Kubernetes assign.
 */
import { afterEach, describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { Callers } from "../../src/api/http/callers.js";
import { type Configuration, configurationFrom } from "../../src/server/configuration.js";
import { serveCommand } from "../../src/server/flags.js";
import { unknownVariables } from "../../src/server/variables.js";
import { filesLike, read } from "../tidy/repository.js";
import {
  environmentOf,
  imageVariables,
  type Manifest,
  manifestOf,
  manifestsIn,
  render,
  SECURE,
  type Variables,
} from "./chart.js";

const documents = <T>(path: string): T[] =>
  parseAllDocuments(read(path), { merge: true }).map(one => one.toJS() as T);

// The object itself: a copy would not reach the process, and other files run in it as well.
const original = process.env;
afterEach(() => {
  process.env = original;
});

/** The configuration of `holdfast serve` in such a container. */
function configurationOf(variables: Variables): Configuration {
  const all = { ...imageVariables(), ...variables };
  expect(unknownVariables(all)).toEqual([]);
  process.env = all;
  const found: Configuration[] = [];
  serveCommand(flags => void found.push(configurationFrom(flags))).parse([], { from: "user" });
  const [configuration] = found;
  if (configuration === undefined) throw new Error("nothing was started");
  return configuration;
}

/** Each node has a name, and listens where the others connect. */
function expectCluster(nodes: readonly Configuration[], hostOf: (name: string) => string): void {
  const names = nodes.map(({ name }) => name);
  expect(new Set(names).size).toBe(3);
  for (const node of nodes) {
    expect(node.initialCluster.map(({ name }) => name)).toEqual(names);
    expect(node.advertisePeerUrls).toEqual([`http://${hostOf(node.name)}:2380`]);
    expect(node.advertiseClientUrls).toEqual([`http://${hostOf(node.name)}:2379`]);
    expect(node.listenPeer.map(({ port }) => port)).toEqual([2380]);
    expect(node.dataDirectory).toBe("/var/lib/holdfast/data");
  }
}

test("the image names its user by number, so that a kubelet can verify runAsNonRoot", () => {
  expect(read("deploy/Dockerfile").match(/^USER .*/gm)).toEqual(["USER 1000"]);
});

test("the Compose file runs three nodes that find each other by their services' names", () => {
  interface Service {
    readonly environment: Variables;
    readonly ports: readonly string[];
  }
  const [file] = documents<{ services: Record<string, Service> }>("deploy/compose.yaml");
  const services = Object.entries(file?.services ?? {});
  const nodes = services.map(([, { environment }]) => configurationOf(environment));
  expect(nodes.map(({ name }) => name)).toEqual(services.map(([name]) => name));
  expectCluster(nodes, name => name);
  // The client's default endpoint.
  const ports = services.flatMap(([, service]) => service.ports);
  expect(ports).toEqual([2379, 22379, 32379].map(port => `127.0.0.1:${port}:2379`));
});

test("the Compose services share no image tag, and never pull an image", () => {
  const [file] = documents<{ services: Record<string, object> }>("deploy/compose.yaml");
  const services = Object.values(file?.services ?? {});
  expect(services).toHaveLength(3);
  for (const service of services) {
    expect(service).not.toHaveProperty("image");
    expect(service).toMatchObject({ build: { context: ".." }, pull_policy: "build" });
  }
});

test("the Compose health check has no argument that Podman would split", () => {
  interface Service {
    readonly healthcheck: { readonly test: readonly string[] };
  }
  const [file] = documents<{ services: Record<string, Service> }>("deploy/compose.yaml");
  const words = file?.services.n1?.healthcheck.test ?? [];
  expect(words).toContainEqual(expect.stringContaining("/readyz"));
  expect(words.join(" ").split(" ")).toEqual(words);
});

describe("in Kubernetes", () => {
  const plain = filesLike(/^deploy\/kubernetes\/(?!kustomization)/).flatMap(({ text }) =>
    manifestsIn(text),
  );
  const { serviceName } = manifestOf(plain, "StatefulSet").spec;
  const services = plain.filter(({ kind }) => kind === "Service");

  function nodes(all: readonly Manifest[] = plain): Configuration[] {
    const { metadata, spec } = manifestOf(all, "StatefulSet");
    const [container] = spec.template.spec.containers;
    return Array.from({ length: spec.replicas }, (_, at) =>
      configurationOf(environmentOf(all, container, `${metadata.name}-${at}`)),
    );
  }

  test("the server accepts each stage of the move to TLS", () => {
    const secrets = "tls.client.secret=client,tls.peer.secret=peer";
    const mixed = `${secrets},tls.client.allowPlaintext=true,tls.peer.allowPlaintext=true`;
    const stages = [mixed, secrets, SECURE].map(values => nodes(manifestsIn(render(values)))[0]);
    expect(stages.map(node => node?.peerTls?.allowsPlain)).toEqual([true, false, false]);
    const needsLogin = stages.map(node => node?.listenClient[0]?.requiresAccessControl === true);
    expect(needsLogin).toEqual([false, true, false]);
  });

  test("large numbers in the settings reach the server", () => {
    const all = manifestsIn(render("", '--set-json=settings={"history-revisions":1000000}'));
    expect(nodes(all)[0]?.historyRevisions).toBe(1_000_000);
  });

  test("the pods find each other by the names of the headless Service", () => {
    expectCluster(nodes(), name => `${name}.${serviceName}`);
  });

  test("backups are asked of the clients' Service, by a pod that the NetworkPolicy lets in", () => {
    const pod = manifestOf(plain, "CronJob").spec.jobTemplate.spec.template;
    expect(pod?.metadata.labels).toMatchObject({ "holdfast-client": "true" });
    const [client] = services;
    const endpoints = pod?.spec.containers[0]?.env.find(({ name }) => name.endsWith("ENDPOINTS"));
    expect(endpoints?.value).toBe(`http://${client?.metadata.name}:2379`);
  });

  test("clients may use the Services' names, short and long", () => {
    const [client, headless] = services.map(({ metadata }) => metadata.name);
    expect(headless).toBe(serviceName);
    for (const { allowedHosts, name } of nodes()) {
      const callers = new Callers({ hosts: allowedHosts, origins: [] });
      for (const service of [client, headless, `${name}.${headless}`])
        for (const end of ["", ".jobs", ".jobs.svc", ".jobs.svc.cluster.local"]) {
          const host = `${service}${end}:2379`;
          expect([host, callers.refusal({ host })]).toEqual([host, null]);
        }
      expect(callers.refusal({ host: "stranger.example" })?.code).toBe("FORBIDDEN_HOST");
    }
  });
});
