/**
 * A headless Chromium that tests control over the DevTools protocol, through a pipe: there is no
 * port, and when the test's process dies the pipe closes and the browser ends. Supports only the
 * few commands that these tests need; pages are in `page.ts`.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { pathOf } from "../../../scripts/test/programs.js";
import { Page } from "./page.js";

const FLAGS = [
  "--headless=new",
  "--remote-debugging-pipe",
  // It loads only pages of these tests; and there is no sandbox for root, as in a container.
  "--no-sandbox",
  "--disable-dev-shm-usage",
  "--disable-gpu",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-default-apps",
  "--disable-sync",
];

type Fields = Readonly<Record<string, unknown>>;

interface Message {
  readonly id?: number;
  readonly sessionId?: string;
  readonly method?: string;
  readonly params?: Fields;
  readonly result?: Fields;
  readonly error?: { readonly message: string };
}

interface Asked {
  readonly method: string;
  readonly resolve: (result: Fields) => void;
  readonly reject: (error: Error) => void;
}

export class Chromium {
  readonly #child: ChildProcess;
  readonly #directory: string;
  readonly #into: Writable;
  readonly #asked = new Map<number, Asked>();
  readonly #listeners = new Map<string, (method: string, params: Fields) => void>();
  readonly #exit: Promise<void>;
  #said = "";
  #lastId = 0;
  #rest = "";

  private constructor(path: string, flags: readonly string[]) {
    const directory = mkdtempSync(join(tmpdir(), "holdfast-chromium-"));
    this.#directory = directory;
    const args = [...FLAGS, `--user-data-dir=${directory}`, ...flags, "about:blank"];
    this.#child = spawn(path, args, {
      stdio: ["ignore", "ignore", "pipe", "pipe", "pipe"],
      // Its settings and caches are in the test's directory.
      env: { ...process.env, HOME: directory, XDG_CONFIG_HOME: directory, TMPDIR: directory },
    });
    const { stderr, stdio } = this.#child;
    stderr?.on("data", bytes => {
      this.#said = (this.#said + String(bytes)).slice(-4000);
    });
    this.#into = stdio[3] as Writable;
    this.#into.on("error", () => {}); // its exit is reported instead
    (stdio[4] as Readable).setEncoding("utf8").on("data", text => this.#hear(String(text)));
    this.#exit = new Promise(resolve => {
      this.#child.once("close", () => {
        for (const { method, reject } of this.#asked.values())
          reject(new Error(`${method}: Chromium has ended; it said:\n${this.#said}`));
        this.#asked.clear();
        resolve();
      });
    });
  }

  static async start(flags: readonly string[] = []): Promise<Chromium> {
    const browser = new Chromium(pathOf("chromium"), flags);
    try {
      await browser.send("Browser.getVersion");
      return browser;
    } catch (error) {
      await browser.close();
      throw error;
    }
  }

  /** A new empty tab. The previous one is hidden from then on. */
  async tab(): Promise<Page> {
    const { targetId } = await this.send("Target.createTarget", { url: "about:blank" });
    return Page.of(this, String(targetId));
  }

  /** A new tab at `url`, once it is ready. */
  async open(url: string): Promise<Page> {
    const page = await this.tab();
    await page.go(url);
    return page;
  }

  /** Sends one command, to a page if the session is given. Returns its result. */
  send(method: string, params: Fields = {}, sessionId?: string): Promise<Fields> {
    const id = ++this.#lastId;
    const message = { id, method, params, ...(sessionId === undefined ? {} : { sessionId }) };
    return new Promise((resolve, reject) => {
      this.#asked.set(id, { method, resolve, reject });
      this.#into.write(`${JSON.stringify(message)}\0`);
    });
  }

  /** Events of a page's session go to `listener`, while it exists. */
  listen(sessionId: string, listener: (method: string, params: Fields) => void): void {
    this.#listeners.set(sessionId, listener);
  }

  #hear(text: string): void {
    const messages = (this.#rest + text).split("\0");
    this.#rest = messages.pop() ?? "";
    for (const message of messages) this.#take(JSON.parse(message) as Message);
  }

  #take({ id, sessionId, method, params, result, error }: Message): void {
    if (id === undefined) {
      if (method !== undefined) this.#listeners.get(sessionId ?? "")?.(method, params ?? {});
      return;
    }
    const asked = this.#asked.get(id);
    this.#asked.delete(id);
    if (error === undefined) asked?.resolve(result ?? {});
    else asked?.reject(new Error(`${asked.method}: ${error.message}`));
  }

  async close(): Promise<void> {
    // Its child processes end when this one closes the pipe.
    this.#child.kill("SIGKILL");
    await this.#exit;
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  }
}
