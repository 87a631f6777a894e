/** Compiles the Go of the README and the manual, and runs the basics of the Go client's README. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { runOrThrow } from "../../scripts/test/commands.js";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { filesLike } from "../tidy/repository.js";
import { Cluster } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";

const PAGES = /^(README|docs\/(getting-started|concepts|guides)\/.*)\.md$/;

/** Wraps a fragment in a function that declares the names which the pages assume. */
const asFile = (fragment: string): string => `package samples

import (
	"context"
	"time"

	holdfast "holdfast/clients/go"
)

var _ = time.Second

func _(ctx context.Context, hf *holdfast.Client, work func(context.Context, int64) error) error {
	{
${fragment}
	}
}
`;

test("the Go samples of the manual compile", async () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-go-samples-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const files = filesLike(PAGES).flatMap(({ path }) =>
    blocksOf(path, "go").map((code, at) => {
      const file = join(folder, `${path.replace(/\W/g, "-")}-${at + 1}.go`);
      // A package other than `main` is not linked, which saves most of the time.
      const isProgram = code.startsWith("package ");
      writeFileSync(
        file,
        isProgram ? code.replace(/^package \w+/, "package samples") : asFile(code),
      );
      return file;
    }),
  );
  expect(files.length).toBeGreaterThanOrEqual(4);
  await runOrThrow([pathOf("go"), "-C", "clients/go", "build", ...files], { env: GO_BUILD });
});

const DATE_TEST = `package report

import (
	"testing"
	"time"

	holdfast "holdfast/clients/go"
)

func TestDate(t *testing.T) {
	run := &holdfast.Run{ScheduledAt: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	if date, err := dateOf(run); date != "2026-12-31" {
		t.Fatal(date, err)
	}
}
`;

test("dateOf returns the date in the job's zone", async () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-go-samples-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const blocks = blocksOf("docs/guides/scheduled-jobs.md", "go");
  const [sample, check] = [join(folder, "date.go"), join(folder, "date_test.go")];
  writeFileSync(sample, blocks.find(code => code.includes("func dateOf")) ?? "");
  writeFileSync(check, DATE_TEST);
  const command = [pathOf("go"), "-C", "clients/go", "test", "-vet=off", sample, check];
  await runOrThrow(command, { env: GO_BUILD });
});

/** Runs each fragment with a new client and context. The first fragment creates its own. */
const asProgram = ([first, ...others]: readonly string[]): string => `package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	holdfast "holdfast/clients/go"
)

const address = "http://web1"

var ctx, stop = context.WithCancel(context.Background())

func charge(_ context.Context, token int64) error { fmt.Println("charged", token > 0); return nil }
func serve(context.Context) error                 { fmt.Println("serving"); return nil }
func configure(host, port []byte)                 { fmt.Printf("%s:%s\\n", host, port); stop() }

func run(fragment func(hf *holdfast.Client) error) {
	ctx, stop = context.WithCancel(context.Background())
	hf, err := holdfast.Connect(holdfast.Options{Timeout: time.Minute})
	if err == nil {
		defer hf.Close()
		err = fragment(hf)
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		panic(err)
	}
}

func main() {
	run(func(*holdfast.Client) error {\n${first?.replace(/^import .*/, "")}return err })
${others.map(code => `run(func(hf *holdfast.Client) (err error) {\n${code}return err })`).join("\n")}
}
`;

test("the mutex, election, live map and registry of the Go client's README run", async () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-go-samples-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const blocks = blocksOf("clients/go/README.md", "go");
  const later = blocks.filter(code => /KV\.Live|NewRegistry/.test(code));
  const program = join(folder, "main.go");
  writeFileSync(program, asProgram([...blocks.slice(0, 2), ...later]));
  const cluster = await Cluster.start(1);
  onTestFinished(() => cluster.close());
  const hf = connect(cluster.endpoints, { timeoutMs: 60_000 });
  onTestFinished(() => hf.close());
  await Promise.all([hf.kv.put("settings/host", "db2"), hf.kv.put("settings/port", "5433")]);
  const env = { ...GO_BUILD, HOLDFAST_ENDPOINTS: cluster.endpoints.join() };
  const output = await runOrThrow([pathOf("go"), "-C", "clients/go", "run", program], { env });
  expect(output).toMatch(/^charged true\nserving\ndb2:5433\n[0-9a-f]{16} http:\/\/web1$/m);
});
