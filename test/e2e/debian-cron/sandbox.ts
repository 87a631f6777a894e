/**
 * A private view of the machine for a cron daemon. It has its own processes, users, /etc, /run and
 * /var/spool, so the daemon neither sees the machine's crontabs nor leaves anything behind.
 */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

/** What one command observed, by aspect. */
export type Observed = Readonly<Record<string, string>>;

const UNSHARE = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
/**
 * The daemon starts without inherited descriptors, as under a service manager. The time limit ends
 * the daemon even if the test process is killed.
 */
const ENTER = `mount --bind "$0/etc" /etc; mount --bind "$0/run" /run; mount --bind "$0/spool" /var/spool
mount -t tmpfs tmpfs /dev/shm; cd /; umask 027
exec perl -MPOSIX -e 'POSIX::close($_) for 3 .. 255; exec @ARGV' timeout -s KILL 280 env -i "$@"`;

const COPIED = ["alternatives", "ld.so.cache", "login.defs", "pam.d", "security"];
const FILES = {
  "etc/passwd": `root:*:0:0::/run/home/root:/bin/bash
app:*:1500:1500::/run/home/app:/bin/bash
deploy:*:1501:1501::/run/home/deploy:/bin/bash
homeless:*:1502:1502::/nonexistent:/usr/sbin/nologin
`,
  "etc/group": "root:x:0:\napp:x:1500:\ndeploy:x:1501:\nhomeless:x:1502:\nops:x:1600:deploy\n",
  "etc/nsswitch.conf": "passwd: files\ngroup: files\n",
  "etc/environment": "FROM_PAM=1\n",
  "etc/security/limits.conf": "* soft nofile 900\nroot soft nofile 900\n",
  "run/home/root/.profile": "export FROM_PROFILE=1\n",
  "run/home/app/.profile": "export FROM_PROFILE=1\n",
  "run/home/app/.bashrc": "export FROM_BASHRC=1\n",
  "run/home/deploy/logs/a.log": "a\n",
};

export const canIsolate = (): boolean =>
  spawnSync("unshare", [...UNSHARE.slice(1), "true"]).status === 0;

export class Sandbox {
  readonly #root = fs.mkdtempSync(join(tmpdir(), "holdfast-debian-cron-"));

  /** `cron` is the daemon in the unpacked package. */
  constructor(cron: string) {
    for (const folder of ["etc", "run", "run/bin", "run/home", "run/out", "spool"])
      this.#folder(folder);
    for (const name of COPIED) spawnSync("cp", ["-a", `/etc/${name}`, this.#at("etc")]);
    for (const [path, text] of Object.entries(FILES)) this.write(path, text);
    this.write("etc/pam.d/cron", fs.readFileSync(join(cron, "../../../etc/pam.d/cron"), "utf8"));
    this.write(
      "run/bin/probe",
      fs.readFileSync(new URL("probe.pl", import.meta.url), "utf8"),
      0o755,
    );
    fs.chmodSync(this.#at("run/out"), 0o777);
  }

  #at(path: string): string {
    return join(this.#root, path);
  }

  #folder(path: string): void {
    fs.mkdirSync(this.#at(path), { recursive: true });
    for (let at = path; at !== "."; at = dirname(at)) fs.chmodSync(this.#at(at), 0o755);
  }

  /** `path` begins with etc, run or spool. */
  write(path: string, text: string, mode = 0o644): void {
    this.#folder(dirname(path));
    fs.writeFileSync(this.#at(path), text);
    fs.chmodSync(this.#at(path), mode);
  }

  /** Returns the words that start a program in the sandbox. Killing that process ends them all. */
  enter(environment: Readonly<Record<string, string>>): string[] {
    const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    return [...UNSHARE, "sh", "-ec", ENTER, this.#root, ...variables];
  }

  /** Returns null if the probe of this name has not run. */
  observed(name: string): Observed | null {
    if (!fs.existsSync(this.#at(`run/out/${name}`))) return null;
    const parts = fs.readFileSync(this.#at(`run/out/${name}`), "utf8").split("\0");
    return Object.fromEntries(
      parts.flatMap((part, at) => (at % 2 ? [] : [[part, parts[at + 1] ?? ""]])),
    );
  }

  remove(): void {
    fs.rmSync(this.#root, { recursive: true, force: true, maxRetries: 3 });
  }
}
