// Collects the CPU time of each test file, which test/cpu-time.ts measures. The suites are limited
// by CPU time, so these figures decide which files a plain `npm test` can afford.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "./commands.js";

/** @typedef {Omit<import("./reports.js").VitestFile, "tests">} Time */

const PATH = "node_modules/.cache/holdfast-cpu-times.tsv";
const SLOWEST_SHOWN = 10;

/** @type {(a: Time, b: Time) => number} */
const slowestFirst = (a, b) => b.cpuSeconds - a.cpuSeconds;

/** @param {readonly Time[]} times */
const total = times => times.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0).toFixed(0);

export class CpuTimes {
  /** @type {(Time & { step: string })[]} */
  #times = [];

  /**
   * Records the files of a step, and returns a list of the slowest.
   * @type {(step: string, files: readonly Time[]) => string}
   */
  add(step, files) {
    this.#times.push(...files.map(file => ({ ...file, step })));
    const slowest = files.toSorted(slowestFirst).slice(0, SLOWEST_SHOWN);
    return [
      `${step}: ${total(files)} s of CPU time in ${files.length} files. The slowest are:`,
      ...slowest.map(({ file, cpuSeconds }) => `${cpuSeconds.toFixed(1).padStart(7)}  ${file}`),
    ].join("\n");
  }

  /** Returns the times of all files as tab-separated values. */
  table() {
    const rows = this.#times
      .toSorted(slowestFirst)
      .map(time => [time.cpuSeconds.toFixed(2), time.seconds.toFixed(2), time.step, time.file]);
    const header = ["cpu_seconds", "wall_seconds", "step", "file"];
    return [header, ...rows].map(row => `${row.join("\t")}\n`).join("");
  }

  /** Replaces the table of the previous run, and returns a line that says where the table is. */
  save() {
    if (this.#times.length === 0) return "";
    mkdirSync(dirname(join(ROOT, PATH)), { recursive: true });
    writeFileSync(join(ROOT, PATH), this.table());
    return `The test files used ${total(this.#times)} s of CPU time. ${PATH} lists each file.`;
  }
}

export const cpuTimes = new CpuTimes();
