/**
 * Computes the Levenshtein distance, which is the number of characters that must be replaced,
 * inserted or deleted. If the distance exceeds `bound`, stops early and returns `bound + 1`.
 */
export function editDistance(left: string, right: string, bound: number): number {
  // Names often differ only in an id, so skip their common prefix and suffix.
  let start = 0;
  let [rows, columns] = [left.length, right.length];
  while (start < rows && start < columns && left[start] === right[start]) start++;
  while (rows > start && columns > start && left[rows - 1] === right[columns - 1]) {
    rows--;
    columns--;
  }
  rows -= start;
  columns -= start;
  const beyond = bound + 1;
  if (Math.abs(rows - columns) > bound) return beyond;
  // One row of the table, overwritten in place. Cells further than `bound` from the diagonal exceed
  // the bound, and are not computed.
  const cells: number[] = [];
  for (let column = 0; column <= columns; column++) cells.push(Math.min(column, beyond));
  for (let row = 1; row <= rows; row++) {
    const first = Math.max(1, row - bound);
    const last = Math.min(columns, row + bound);
    const letter = left.charCodeAt(start + row - 1);
    let diagonal = cells[first - 1] ?? beyond;
    let before = Math.min(row, beyond);
    let least = before;
    cells[first - 1] = before;
    for (let column = first; column <= last; column++) {
      const above = cells[column] ?? beyond;
      const replaced = diagonal + (letter === right.charCodeAt(start + column - 1) ? 0 : 1);
      before = Math.min(replaced, above + 1, before + 1, beyond);
      cells[column] = before;
      diagonal = above;
      least = Math.min(least, before);
    }
    if (least > bound) return beyond;
  }
  return cells[columns] ?? beyond;
}
