/** Runs a load balancer with the configuration that the manual shows. */
import { execFileSync } from "node:child_process";
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { until } from "../processes.js";
import { REPOSITORY } from "../result-file.js";
import type { Balancer } from "./cases.js";
import { BALANCER, type Command, type Network, SERVICE_NAME } from "./network.js";
import { TLS_PORT } from "./nodes.js";

export const BALANCER_URL = `https://${SERVICE_NAME}:443`;

/** Writes the manual's configuration files, with another directory and port of the nodes. */
function configure(balancer: Balancer, directory: string): Command {
  const manual = readFileSync(join(REPOSITORY, "docs/operating/proxies.md"), "utf8");
  const block = (opening: string): string => {
    const text = manual.split(`\`\`\`${opening}\n`)[1]?.split("```")[0];
    if (text === undefined) throw new Error(`proxies.md has no code block "${opening}"`);
    return text.replaceAll(`/etc/${balancer}`, directory).replaceAll(":2379", `:${TLS_PORT}`);
  };
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  switch (balancer) {
    case "haproxy":
      return ["haproxy", "-db", "-n", "2000", "-f", file("haproxy.cfg", block("haproxy"))];
    case "nginx": {
      const text = `daemon off; events {} http { access_log off;\n${block("nginx")}}`;
      return ["nginx", "-e", "stderr", "-c", file("nginx.conf", text)];
    }
    case "caddy":
      return ["caddy", "run", "--config", file("Caddyfile", block("caddyfile"))];
    case "traefik": {
      file("locks.yml", block("yaml\n# locks.yml"));
      const text = `global: { checkNewVersion: false }\n${block("yaml\n# traefik.yml")}`;
      return ["traefik", "--configFile", file("traefik.yml", text)];
    }
  }
}

/** Returns the file with the certificate that clients must trust. */
export async function startBalancer(
  network: Network,
  balancer: Balancer,
  directory: string,
): Promise<string> {
  const [caFile, keyFile] = [join(directory, "ca.pem"), join(directory, "locks.key")];
  const request = [
    ...["req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
    ...["-subj", `/CN=${SERVICE_NAME}`, "-addext", `subjectAltName=DNS:${SERVICE_NAME}`],
  ];
  execFileSync("openssl", [...request, "-out", caFile, "-keyout", keyFile], { stdio: "pipe" });
  copyFileSync(caFile, join(directory, "locks.pem"));
  if (balancer === "haproxy") appendFileSync(join(directory, "locks.pem"), readFileSync(keyFile));
  network.publish([BALANCER]);
  network.start(BALANCER, configure(balancer, directory)).stdout.pipe(process.stdout);
  const isReady = (): Promise<boolean> =>
    new Promise(resolve => {
      get(`${BALANCER_URL}/readyz`, { ca: readFileSync(caFile), agent: false }, response =>
        resolve(response.resume().statusCode === 200),
      ).on("error", () => resolve(false));
    });
  await until(balancer, isReady, 30);
  return caFile;
}
