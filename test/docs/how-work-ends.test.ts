/** The manual's table of how work ends has the rows and columns that the clients' tests cover. */
import { expect, test } from "vitest";
import { EVENTS, KINDS } from "../endings/table.js";
import { read } from "../tidy/repository.js";

test("the table of how work ends has a cell for every kind and event", () => {
  const [table = ""] = /^\| Event .*(\n\|.*)+/m.exec(read("docs/reference/how-work-ends.md")) ?? [];
  const [header = [], , ...rows] = table.split("\n").map(line =>
    line
      .split("|")
      .slice(1, -1)
      .map(cell => cell.trim().toLowerCase()),
  );
  expect(header.slice(1).sort()).toEqual([...KINDS].sort());
  expect(rows.map(([event = ""]) => /^\[(.+)\]/.exec(event)?.[1])).toEqual(EVENTS);
  for (const row of rows) expect(row.filter(cell => cell !== "")).toHaveLength(header.length);
});
