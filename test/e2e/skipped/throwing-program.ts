/**
 * A copy of the built server in which applying a put of the key `poison` throws. The product has no
 * switch for that, so one line of the program is changed.
 */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { PROGRAMS } from "../harness/programs.js";

const FIND = "function execute(state, command) {";
const THROW = 'if (command.key === "poison") throw new Error("cannot be digested");';

export class ThrowingProgram {
  readonly path: string;
  readonly #directory: string;

  constructor() {
    this.#directory = realpathSync(mkdtempSync(join(tmpdir(), "holdfast-throwing-")));
    const programs = join(this.#directory, "dist/cjs");
    this.path = join(programs, basename(PROGRAMS.server));
    cpSync(dirname(PROGRAMS.server), programs, { recursive: true, preserveTimestamps: true });
    writeFileSync(join(this.#directory, "package.json"), '{ "version": "0.0.0" }');
    const changed = readdirSync(programs)
      .filter(name => name.endsWith(".cjs"))
      .map(name => join(programs, name))
      .filter(path => {
        const source = readFileSync(path, "utf8");
        if (!source.includes(FIND)) return false;
        writeFileSync(path, source.replace(FIND, FIND + THROW));
        return true;
      });
    if (changed.length !== 1) throw new Error(`changed ${changed.length} files, not 1`);
  }

  remove(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
