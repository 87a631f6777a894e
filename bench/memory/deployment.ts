/** The environment that the Helm chart and the image give a node. */
import { readFileSync } from "node:fs";

const read = (path: string): string =>
  readFileSync(new URL(`../../../deploy/${path}`, import.meta.url), "utf8");

/** The rules that `nodeOptions` repeats, so that the benchmark does not need Helm. */
const CHART_RULES = {
  "_names.tpl": "min (div (mul $memory 3) 4) (sub $memory 256)",
  "_environment.tpl":
    'value: --max-old-space-size={{ include "holdfast.heapMiB" . }}' +
    "{{ if ge (int .Values.resources.memoryMiB) 2048 }} --max-semi-space-size=64{{ end }}\n",
};

function nodeOptions(memoryMib: number): string {
  for (const [file, rule] of Object.entries(CHART_RULES))
    if (!read(`helm/holdfast/templates/${file}`).includes(rule))
      throw new Error(`the chart's ${file} has changed; update bench/memory/deployment.ts`);
  const heapMib = Math.min(Math.floor((memoryMib * 3) / 4), memoryMib - 256);
  return `--max-old-space-size=${heapMib}${memoryMib >= 2048 ? " --max-semi-space-size=64" : ""}`;
}

function imageVariables(): string[] {
  const instructions = read("Dockerfile")
    .replace(/^\s*#.*\n/gm, "")
    .replaceAll("\\\n", " ")
    .split("\n");
  return instructions
    .filter(line => line.startsWith("ENV "))
    .flatMap(line => line.replaceAll('"', "").split(/\s+/))
    .filter(word => /^(MALLOC_\w+|NODE_ENV)=/.test(word));
}

/** Returns assignments of the form `NAME=value`. */
export const containerVariables = (memoryMib: number): string[] => [
  ...imageVariables(),
  `NODE_OPTIONS=${nodeOptions(memoryMib)}`,
];
