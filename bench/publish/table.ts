/** Formats Markdown tables. */

export type Cells = readonly (string | number)[];

export const table = (head: Cells, rows: readonly Cells[]): string =>
  [
    `| ${head.join(" | ")} |`,
    `|${"---|".repeat(head.length)}`,
    ...rows.map(cells => `| ${cells.join(" | ")} |`),
  ].join("\n");
