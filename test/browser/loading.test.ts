/** The ways to load the client in a page, without any module of Node. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { bundle } from "./harness/bundle.js";
import { Stage } from "./harness/stage.js";

describe("the part that a bundler includes", () => {
  test("is the client for browsers, without any module of Node", async () => {
    const { modules, ofNode } = await bundle('export * from "holdfast-client";');
    expect(ofNode).toEqual([]);
    expect(modules).toContain("clients/typescript/dist/esm/browser.js");
    expect(modules.filter(path => /^(clients|src|node_modules)/.test(path))).toHaveLength(1);
  });

  test.each([
    'import { randomInt } from "node:crypto"; export const drawn = randomInt(2);',
    'export * from "./clients/typescript/dist/esm/index.js";',
  ])("would be recognised as Node's in: %s", async code => {
    expect((await bundle(code)).ofNode).not.toEqual([]);
  });
});

describe("in a page, locks work", () => {
  let stage: Stage;

  beforeAll(async () => {
    stage = await Stage.open();
  });
  afterAll(() => stage?.close());

  const LOCKS = (name: string) => `
    const hf = connect(${JSON.stringify(stage.cluster.endpoints)});
    globalThis.token = await hf.lock("${name}").run(({ token }) => token);
    await hf.close();
  `;

  /** With a policy that allows neither inline scripts nor eval. */
  async function tokenOf(path: string, code: string): Promise<number> {
    stage.site.addProgram(path, code);
    const page = await stage.browser.open(stage.site.origin + path);
    expect(await page.evaluate("violations")).toEqual([]);
    return page.evaluate<number>("token");
  }

  test("by the single file", async () => {
    const code = `import { connect } from "/holdfast-client.js"; ${LOCKS("single")}`;
    expect(await tokenOf("/single/", code)).toBeGreaterThan(0);
  });

  test("by a bundler", async () => {
    const { code } = await bundle(`import { connect } from "holdfast-client"; ${LOCKS("bundled")}`);
    expect(await tokenOf("/bundled/", code)).toBeGreaterThan(0);
  });

  test("in a worker", async () => {
    const worker = `import { connect } from "/holdfast-client.js";
      ${LOCKS("worker")}
      postMessage(token);`;
    stage.site.addScript("/worker.js", worker);
    const code = `
      const worker = new Worker("/worker.js", { type: "module" });
      globalThis.token = await new Promise((resolve, reject) => {
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = reject;
      });`;
    expect(await tokenOf("/worker/", code)).toBeGreaterThan(0);
  });
});
