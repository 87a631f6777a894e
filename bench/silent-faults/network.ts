/**
 * The hosts of a trial. Each host is a network namespace whose only link leads to the relay
 * (`peers/relay`). The kernel removes all hosts, mounts and programs when this process exits.
 */
import { type ChildProcessByStdio, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";

/** A host is identified by the last byte of its address. The nodes have the manual's addresses. */
export const NODES = [1, 2, 3] as const;
/** The host of this process, and of the clients that no fault affects. */
export const OBSERVER = 9;
export const CLIENTS = [11, 12, 13] as const;
export const BALANCER = 20;
export const HOSTS = [...NODES, OBSERVER, ...CLIENTS, BALANCER] as const;
export const SERVICE_NAME = "locks.example.com";

export const addressOf = (host: number): string => `10.0.0.${host}`;

export type Program = ChildProcessByStdio<Writable, Readable, null>;
export type Command = readonly [string, ...string[]];

const run = (...[program, ...args]: Command): void => void execFileSync(program, args);
const onHost = (host: number, command: Command): Command =>
  host === OBSERVER ? command : ["ip", "netns", "exec", `host${host}`, ...command];

export class Network {
  readonly #directory: string;
  readonly #programs: Program[] = [];
  readonly #relay: Program;

  constructor(directory: string, relay: string) {
    // Outside the namespaces that main.ts creates, the mounts would hide the machine's own files.
    if (process.pid !== 1) throw new Error("start this benchmark with npm run bench");
    this.#directory = directory;
    this.#relay = this.start(OBSERVER, [relay, ...HOSTS.map(String)]);
  }

  async connect(): Promise<void> {
    await once(this.#relay.stdout, "data");
    this.#replace("resolv.conf", "nameserver 127.0.0.1\n");
    // `ip netns` keeps its names there.
    run("mount", "-t", "tmpfs", "tmpfs", "/run");
    for (const host of HOSTS) {
      const name = `host${host}`;
      if (host !== OBSERVER) {
        run("ip", "netns", "add", name);
        run("ip", "link", "set", name, "netns", name);
      }
      const ip = (...args: string[]): void => run(...onHost(host, ["ip", ...args]));
      ip("link", "set", "lo", "up");
      ip("link", "set", name, "up");
      ip("address", "add", addressOf(host), "dev", name);
      // The machine's own congestion control may differ from Linux's usual default.
      ip("route", "add", `${addressOf(0)}/24`, "dev", name, "congctl", "cubic");
    }
  }

  /** Lets `SERVICE_NAME` resolve to these hosts, in programs that are started afterwards. */
  publish(hosts: readonly number[]): void {
    const lines = hosts.map(host => `${addressOf(host)} ${SERVICE_NAME}\n`);
    this.#replace("hosts", `127.0.0.1 localhost\n${lines.join("")}`);
  }

  /** Hides a file in /etc from the programs of this trial. */
  #replace(name: string, text: string): void {
    const file = join(this.#directory, name);
    writeFileSync(file, text);
    run("mount", "--bind", file, join("/etc", name));
  }

  /** Starts a program that must keep running until the trial is over. */
  start(host: number, command: Command, variables: NodeJS.ProcessEnv = {}): Program {
    const [program, ...args] = onHost(host, command);
    // Without RESOLV_MULTI, glibc may return only the first address of a name in /etc/hosts.
    const env = { PATH: process.env.PATH, HOME: this.#directory, RESOLV_MULTI: "on", ...variables };
    const child = spawn(program, args, { env, stdio: ["pipe", "pipe", "inherit"] });
    child.once("exit", (code, signal) => {
      throw new Error(`${command.join(" ")} exited with ${code ?? signal}`);
    });
    this.#programs.push(child);
    return child;
  }

  /** Sets the quality of both directions between two groups of hosts. */
  impair(some: readonly number[], others: readonly number[], { loss = 0, delayMs = 0 }): void {
    const directions = some.flatMap(a => others.flatMap(b => [`${a} ${b}`, `${b} ${a}`]));
    this.#relay.stdin.write(directions.map(pair => `${pair} ${loss} ${delayMs}\n`).join(""));
  }

  /** Returns how long the main thread of each program has waited for a CPU so far. */
  cpuWaitsMs(): number[] {
    return this.#programs.map(
      ({ pid }) => Number(readFileSync(`/proc/${pid}/schedstat`, "utf8").split(" ")[1]) / 1e6,
    );
  }
}

const ESTABLISHED = "01";

/** Returns the open TCP connections of a program's host, and its connection attempts so far. */
export function connectionsOf({ pid }: Program): { open: string[]; dials: number } {
  const rowsOf = (file: string): string[][] =>
    readFileSync(`/proc/${pid}/net/${file}`, "utf8")
      .split("\n")
      .map(line => line.trim().split(/\s+/));
  const [names = [], counts = []] = rowsOf("snmp").filter(([protocol]) => protocol === "Tcp:");
  return {
    open: rowsOf("tcp").flatMap(([, local, remote, state]) =>
      state === ESTABLISHED ? `${local} ${remote}` : [],
    ),
    dials: Number(counts[names.indexOf("ActiveOpens")]),
  };
}
