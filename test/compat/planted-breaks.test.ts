/**
 * Each language's comparison finds the breaks in a small project, and accepts its additions. In the
 * sources, `«a¦b»` stands for `a` in the released version and for `b` in the current version.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { goBreaks, goNames } from "../../scripts/public-names/go.js";
import { javaBreaks, javaNames } from "../../scripts/public-names/java.js";
import { breaks, parse } from "../../scripts/public-names/names.js";
import { pythonNames } from "../../scripts/public-names/python.js";
import type { Lister } from "../../scripts/public-names/record.js";
import { typescriptNames } from "../../scripts/public-names/typescript.js";

function tree(files: Record<string, string>, side: "$1" | "$2"): string {
  const root = mkdtempSync(join(tmpdir(), "holdfast-names-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text.replace(/«(.*?)¦(.*?)»/g, side));
  }
  return root;
}

async function compare(lister: Lister, files: Record<string, string>) {
  const [released, current] = [tree(files, "$1"), tree(files, "$2")];
  const recorded = parse(await lister(released, new Map()));
  const found = breaks(recorded, parse(await lister(current, recorded))).sort();
  return { released, current, found };
}

test("breaks in TypeScript are found", async () => {
  const { found } = await compare(typescriptNames, {
    "package.json": '{ "exports": { "./«old¦new»": { "types": "clients/typescript/a.d.ts" } } }',
    "clients/typescript/package.json": '{ "exports": { ".": { "types": "a.d.ts" } } }',
    "clients/typescript/b.d.ts": "export class Demoted {} export class Promoted {}",
    "clients/typescript/c.d.ts": "export class Starred {}",
    "clients/typescript/a.d.ts": `
      export «¦type» { Demoted } from "./b.js";
      export «type¦» { Promoted } from "./b.js";
      export «¦type» * from "./c.js";
      export interface Watch «extends AsyncIterable<1>, AsyncDisposable¦» { id: 1 }
      export interface Same «extends Disposable {¦{ [Symbol.dispose](): void» }
      export const «gone¦added»: number;
      «interface Hidden¦export interface Shown» { mode: "a" «| "b"¦| "c"» }
      export interface Lock {
        inspect(options«?: Hidden¦: Shown»): Promise<{ token: number; «¦age: number» }[]>;
        «¦renew(): void; optional?: number»
      }
      export abstract class Base { name: string; «private x¦inherited(): void; abstract run(): 1» }
      export {};`,
  });
  expect(found).toEqual([
    "Base: run is now required",
    "Lock.inspect(): 1 is now required",
    'Lock.inspect(1).mode: "b" was removed',
    "Lock.inspect(result): age is now required",
    "Lock: renew is now required",
    "Watch.@asyncDispose() was removed",
    "Watch.@asyncIterator() was removed",
    "Watch: @asyncDispose was removed",
    "Watch: @asyncIterator was removed",
    "package client values: Demoted was removed",
    "package client values: Starred was removed",
    "package client values: gone was removed",
    "package client: gone was removed",
    "package server/old values was removed",
    "package server/old was removed",
  ]);
});

test("breaks in Python are found", async () => {
  const { found } = await compare(pythonNames, {
    "clients/python/src/p/__init__.py": `
from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Protocol
__all__ = ["Base", "Item", "put", «"GONE"¦»]
GONE = 1
class Guard(Protocol):
    key: str
    «¦def check(self): ...»
class Base(ABC):
    _internal = "stop"
    def «stop¦added»(self): ...
    «¦@abstractmethod»
    def run(self): ...
@dataclass
class Item:
    id: int
    «¦age: int»
def put(guard: Guard | None, *, «ttl¦lease»=None): ...
def pytest_addoption(parser): parser.addini("«old¦new»", "")
`,
  });
  expect(found).toEqual([
    "p.Base: run is now required",
    "p.Item.__init__(): 2=age is now required",
    "p.put(): ttl was removed",
    "p: GONE was removed",
    "protocol Guard: check is now required",
    "pytest options: old was removed",
  ]);
});

test("a Python class must keep its public and foreign bases", async () => {
  const { found } = await compare(pythonNames, {
    "clients/python/src/p/__init__.py": `
from «typing¦collections.abc» import Mapping
from typing import Generic, TypeVar
T = TypeVar("T")
class _Bridge(Generic[T]): ...
class Queue(_Bridge[«T¦str»]): ...
class Lock«(_Bridge[str])¦»: ...
class Error(«Exception¦RuntimeError»): ...
class Lost(«Error¦Exception»): ...
class _Timeout(«TimeoutError¦OSError»): ...
class Late(_Timeout): ...
class «_Old¦_New»(Error): ...
class Moved(«_Old¦_New»): ...
class Map(«Mapping[str, str]¦object»): ...
class Same(Mapping[str, str]): ...
class Plain«(object)¦»: ...
`,
  });
  expect(found).toEqual([
    "p.Late bases: TimeoutError was removed",
    "p.Lost bases: p.Error was removed",
    "p.Map bases was removed",
    "p.Queue bases was removed",
  ]);
});

test("a Python member must keep its kind, but an attribute may become a property", async () => {
  const { found } = await compare(pythonNames, {
    "clients/python/src/p/__init__.py": `
class Held:
    «¦@property»
    «token: int¦def token(self): ...»
    «@property¦»
    def lost(self): ...
    «¦async »def close(self): ...
    «async ¦»def wait(self): ...
`,
  });
  expect(found).toEqual([
    "p.Held attributes: lost was removed",
    "p.Held.close(): def was removed",
    "p.Held.wait(): async was removed",
  ]);
});

test("breaks in Go are found", async () => {
  const { released, current, found } = await compare(goNames, {
    "clients/go/p/go.mod": "module example.com/p\ngo 1.22\n",
    "clients/go/p/p.go": `package p
      type Codec interface { Encode()«¦; Decode()» }
      type Queue[T any] struct { Size «int¦string» }
      func (*Queue[T]) «Gone¦Added»() {}`,
  });
  expect(found).toEqual(["p.Codec: Decode is now required", "p.Queue: Gone was removed"]);
  const changes = (await goBreaks(released, current)).join("\n");
  for (const text of ["Decode: added", "Gone: removed", "Size: changed"])
    expect(changes).toContain(text);
});

test("breaks in Java are found", async () => {
  const pom = (name: string, rest: string) => `<project><modelVersion>4.0.0</modelVersion>
    <groupId>p</groupId><artifactId>${name}</artifactId><version>0</version>${rest}</project>`;
  const main = "clients/java/holdfast-p/src/main";
  const { released, current, found } = await compare(javaNames, {
    "clients/java/pom.xml": pom(
      "parent",
      "<packaging>pom</packaging><modules><module>holdfast-p</module></modules>",
    ),
    "clients/java/holdfast-p/pom.xml": pom(
      "holdfast-p",
      `<properties><maven.compiler.source>17</maven.compiler.source>
        <maven.compiler.target>17</maven.compiler.target></properties>`,
    ),
    [`${main}/resources/META-INF/spring-configuration-metadata.json`]:
      '{ "properties": [{ "name": "p.«old¦new»" }] }',
    [`${main}/java/p/Codec.java`]: `package p;
      public interface Codec {
        void «gone¦decode»();
        «¦default void optional() {}»
        record Item(int id«¦, int age») {}
        @interface Job { «¦int optional() default 1; int cron();» }
      }`,
  });
  expect(found).toEqual([
    "Spring properties: p.old was removed",
    "p.Codec$Job: cron is now required",
    "p.Codec: decode is now required",
    "p.Codec: gone was removed",
  ]);
  const changes = (await javaBreaks(released, current)).join("\n");
  for (const text of ["gone()", "decode()", "Item(int)"]) expect(changes).toContain(text);
  expect(changes).not.toContain("optional");
});
