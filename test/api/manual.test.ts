/** How a node serves the manual, and where the manual's links lead. */
import { get } from "node:http";
import { findingPage } from "holdfast-protocol";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { BuiltFiles } from "../../src/api/http/built-files.js";
import { FINDING_CODES } from "../../src/replica/diagnosis/findings/finding.js";
import { indexPassages, type Passage } from "../../src/ui/manual/passages.js";
import { filesLike, readJson } from "../tidy/repository.js";
import { type Answer, type NodeUnderTest, startNode } from "./node-under-test.js";

/** Links are resolved as under a proxy's path prefix, so that an absolute path is noticed. */
const PREFIX = "http://proxy.invalid/holdfast/";

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.stop());

const answers = new Map<string, Answer>();

/** Returns the answer for a path without its leading slash, and asks the node only once. */
async function answerTo(path: string): Promise<Answer> {
  const answer = answers.get(path) ?? (await node.ask("GET", `/${path}`));
  answers.set(path, answer);
  return answer;
}

async function exists(link: string): Promise<boolean> {
  const [path = "", anchor] = link.split("#");
  const { status, text } = await answerTo(path);
  return status === 200 && (anchor === undefined || text.includes(` id="${decodeURI(anchor)}"`));
}

describe("the manual's search", () => {
  const passages = async (): Promise<Passage[]> => (await answerTo("docs/passages.json")).json;

  test("leaves out the handbook, whose pages are still served", async () => {
    const indexed = new Set((await passages()).map(({ link }) => link.replace(/#.*/, "")));
    const others = ["architecture", "internals/raft", "src/state/index", "bench/index"];
    for (const page of others.map(name => `${name}.html`)) {
      expect(indexed, page).not.toContain(page);
      expect(await exists(`docs/${page}`), page).toBe(true);
    }
    expect(indexed).toContain("src/testing/index.html");
    expect((await answerTo("docs/internals/raft.html")).text).toContain('class="handbook"');
    expect((await answerTo("docs/guides/queues.html")).text).not.toContain('class="handbook"');
  });

  test("ranks the changelog after all current passages", async () => {
    const matches = (await indexPassages(await passages()))("queues");
    const current = matches.filter(({ isHistory }) => !isHistory);
    expect(matches.findIndex(({ link }) => link.startsWith("changelog."))).toBeGreaterThanOrEqual(
      current.length,
    );
  });

  test("has the answer to a question among the first three results", async () => {
    const find = await indexPassages(await passages());
    const QUORUM = "operating/troubleshooting.html#the-cluster-is-down-lost-quorum-no-leader";
    const CAS_LOCK = "guides/keys.html#an-exclusive-lock-by-cas-with-prevexist";
    const FAIR_LOCK = "guides/keys.html#a-fair-lock-queueing-with-sequenced-keys";
    const CI_LOCK = "guides/shell.html#holding-a-lock-across-ci-steps";
    const EXPORT = "guides/shell.html#exporting-and-importing-keys";
    const WAIT = "guides/shell.html#waiting-until-a-key-exists";
    const PREFIXED = "guides/namespaces.html#a-namespace-is-only-a-prefix";
    for (const [question, answer] of [
      ["two nodes are down", QUORUM],
      ["lost quorum", QUORUM],
      ["why did my job run twice?", "operating/troubleshooting.html#a-job-ran-twice"],
      [
        "can an old client use a newer server?",
        "reference/compatibility.html#older-and-newer-clients",
      ],
      ["which Python versions are supported?", "reference/compatibility.html#supported-runtimes"],
      ["can I skip a version?", "operating/upgrades.html#skipping-versions"],
      ["CAS", "guides/keys.html#compare-and-swap-cas"],
      ["how do I update a key atomically?", "guides/keys.html#compare-and-swap-cas"],
      ["optimistic locking", "guides/keys.html#compare-and-swap-cas"],
      ["prevExist", CAS_LOCK],
      ["how do I take a lock with prevExist", CAS_LOCK],
      ["mutex", "concepts/choosing-a-lock.html#exclusive-locks"],
      ["what is a mutex?", "concepts/choosing-a-lock.html#exclusive-locks"],
      ["how do I get a distributed mutex?", "concepts/choosing-a-lock.html#exclusive-locks"],
      ["sequential key", "guides/keys.html#sequenced-keys"],
      ["auto-sequenced keys for fair queueing", FAIR_LOCK],
      ["election", "concepts/choosing-a-lock.html#leader-election"],
      ["watch a prefix with curl", "guides/keys.html#watching-keys"],
      ["pause a queue", "guides/queues.html#pause-a-queue"],
      ["list waiting jobs", "guides/queues.html#listing-and-clearing-items"],
      ["add jobs in bulk", "guides/queues.html#pushing-a-batch"],
      ["debounce a job", "guides/queues.html#debouncing-and-rescheduling"],
      ["keep staging and production keys apart", "guides/namespaces.html#choosing-a-namespace"],
      ["namespace prefix for all keys", PREFIXED],
      ["use the same cluster for several environments", PREFIXED],
      ["lock across CI steps", CI_LOCK],
      ["GitHub Actions deploy lock", CI_LOCK],
      ["export keys", EXPORT],
      ["dump all keys to a file", EXPORT],
      ["wait for a key", WAIT],
      ["block until a key exists", WAIT],
      ["change log level", "reference/configuration.html#log-level"],
      ["HOLDFAST_SCHEDULED_DATE", "reference/cli.html#holdfast_scheduled_date"],
    ] as const) {
      const links = find(question).map(({ link }) => link);
      expect(links.slice(0, 3), question).toContain(answer);
    }
    for (let length = 2; length <= "authentication".length; length++)
      expect(find("authentication".slice(0, length)), `${length} letters`).not.toEqual([]);
    expect(find("kv get")[0]?.link).toBe("reference/operations.html#kvget");
    expect(find("semaph")[0]?.terms).toEqual(["semaphor"]);
    expect(find("revoked")[0]?.terms).toEqual(find("revoking")[0]?.terms);
    expect(find("holdfast_zzzzzz_leader")).toEqual([]);
  });

  // Most of these questions paraphrase issues of other lock services. The sections that answer them
  // are model-labelled. The search was tuned on them, so they do not measure its quality.
  test("has an answer to a beginner's question among the first three results", async () => {
    const find = await indexPassages(await passages());
    const questions = readJson("test/api/beginner-questions.json") as Record<string, string[]>;
    const missed = Object.entries(questions).filter(([question, links]) =>
      find(question)
        .slice(0, 3)
        .every(({ link }) => !links.includes(link)),
    );
    expect(missed).toEqual([]);
  });
});

describe("the manual's links", () => {
  test("all lead to a file and an anchor on the node, and reach every page", async () => {
    const pages = new Set(["docs/"]);
    const broken: string[] = [];
    for (const page of pages) {
      const { text } = await answerTo(page);
      for (const [, tag, href = ""] of text.matchAll(/<(\w+) [^>]*?(?:href|src)="([^"]*)"/g)) {
        // The reader may follow a link to another site, but the page must load nothing from there.
        if (tag === "a" && /^(https?|mailto):/.test(href)) continue;
        const url = new URL(href, PREFIX + page).href;
        const link = url.slice(PREFIX.length);
        if (!url.startsWith(PREFIX) || !(await exists(link))) broken.push(`${page}: ${href}`);
        else if (/\.html(#|$)/.test(link)) pages.add(link.replace(/#.*/, ""));
      }
    }
    expect(broken).toEqual([]);
    const written = filesLike(/^(docs\/.*|clients\/\w+\/README)\.md$/).map(({ path }) =>
      `docs/${path.replace(/^docs\//, "")}`
        .replace("README.md", "index.md")
        .replace(/md$/, "html")
        .toLowerCase(),
    );
    expect(written.filter(page => !pages.has(page))).toEqual([]);
  });

  test("from the search results all lead to different anchors", async () => {
    const passages: { link: string }[] = (await answerTo("docs/passages.json")).json;
    expect(passages.length).toBeGreaterThan(1_000);
    expect(new Set(passages.map(({ link }) => link)).size).toBe(passages.length);
    for (const { link } of passages) expect(await exists(`docs/${link}`), link).toBe(true);
  });

  test.each([
    "guides/tenants.html#autoscaling",
    "operating/cluster.html#machines-and-ports",
    "operating/cluster.html#5-check-the-cluster",
    "reference/limits.html#names-values-transactions",
    "concepts/choosing-a-lock.html#ttls-and-margins",
    "guides/keys.html#reading-and-writing-keys",
    "guides/migrating-to-queues.html#differences-from-bullmq",
  ])("to the moved section %s still work", async link => {
    expect(await exists(`docs/${link}`)).toBe(true);
  });

  test("from the findings all lead to an explanation", async () => {
    for (const kind of ["lock", "job", "partitions"])
      for (const code of FINDING_CODES)
        expect(await exists(findingPage({ kind, code })), `${kind} ${code}`).toBe(true);
  });

  test.each([
    ["queue", "no-worker", "Items are ready"],
    ["job", "no-worker", "no worker for"],
    ["lock", "wait-long", "A lock with waiters"],
    ["partitions", "wait-long", "next owner"],
    ["partitions", "holder-silent", "Owners have not"],
  ])("from a %s's %s lead to the meaning for that kind", async (kind, code, words) => {
    const [path = "", anchor] = findingPage({ kind, code }).split("#");
    const { text } = await answerTo(path);
    expect(text.split(` id="${anchor}"`)[1]?.split("</tr>")[0]).toContain(words);
  });
});

test("a compressed file is shown as text, at the address of the uncompressed file", async () => {
  const { text } = await answerTo("docs/bench/results/silent-faults.json.html");
  expect(text).toContain("npm run bench -- silent-faults");
});

test("the manual names the node's version, and has the web UI's policy", async () => {
  const { text, headers } = await answerTo("docs/");
  expect(text).toContain(`<small>${(readJson("package.json") as { version: string }).version}<`);
  const policy = (await answerTo("ui")).headers["content-security-policy"];
  expect(headers["content-security-policy"]).toBe(policy);
});

test.each([
  ["docs", "docs/"],
  ["docs/clients/python", "python/"],
])("/%s redirects with a relative URL", async (path, location) => {
  const { status, headers } = await answerTo(path);
  expect([status, headers["location"]]).toEqual([302, location]);
});

test("a page is not sent again if a proxy has weakened its tag", async () => {
  const headers = { "if-none-match": `W/${(await answerTo("docs/")).headers["etag"]}` };
  expect((await node.ask("GET", "/docs/", { headers })).status).toBe(304);
});

test("the manual is subject to the check of the host name", async () => {
  const { status } = await node.ask("GET", "/docs/", { headers: { host: "other.example" } });
  expect(status).toBe(403);
});

test.each([
  "/docs/missing.html",
  "/docs/../ui/page.js",
  "/docs/%2e%2e/ui/page.js",
  "/docs/reference%2Fhttp.html",
  "/docs//index.html",
])("%s is not found", async path => {
  // Other clients would resolve the dots before they send the path.
  const status = await new Promise((resolve, reject) => {
    const target = { host: "127.0.0.1", port: node.port, path, agent: false };
    get(target, response => resolve(response.resume().statusCode)).on("error", reject);
  });
  expect(status).toBe(404);
});

describe("an unknown address", () => {
  const visit = (path: string) => node.ask("GET", `/${path}`, { headers: { accept: "text/html" } });

  test.each(["docs/qeues", "docs/guides/", "docs/Guides/a/b.html?x=/y"])(
    "such as %s shows a browser a page whose links work",
    async path => {
      const { status, headers, text } = await visit(path);
      expect([status, headers["content-type"]]).toEqual([404, "text/html; charset=utf-8"]);
      expect(headers["content-security-policy"]).toContain("default-src 'none'");
      expect(text).toContain("<h1>Page not found</h1>");
      for (const [, href = ""] of text.matchAll(/ (?:href|src)="([^"#][^"]*)"/g))
        expect(await exists(new URL(href, PREFIX + path).href.replace(PREFIX, "")), href).toBe(
          true,
        );
    },
  );

  test("is an error in JSON for a program, and in a very deep folder", async () => {
    for (const { json } of [await answerTo("docs/qeues"), await visit(`docs/${"a/".repeat(17)}`)])
      expect(json.error.code).toBe("NOT_FOUND");
  });
});

test("a node that was built without the manual names the remedy", async () => {
  const spies = (["has", "send"] as const).map(name =>
    vi.spyOn(BuiltFiles.prototype, name).mockReturnValue(false),
  );
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  const { status, text } = await node.ask("GET", "/docs/");
  expect([status, text]).toEqual([404, expect.stringContaining("run npm run build")]);
});
