import { expect, test } from "vitest";
import { type Link, LinkedList } from "../../src/base/linked-list.js";
import { SeededRandom } from "../../src/base/random.js";

test("a linked list has the contents and the order of a Set", () => {
  const random = new SeededRandom(1);
  const [list, set] = [new LinkedList<number>(), new Set<number>()];
  const links: Link<number>[] = [];
  for (let step = 0; step < 2_000; step++) {
    const link = random.below(4) === 0 ? undefined : links.at(-1 - random.below(4));
    if (link === undefined) {
      links.push(list.add(step));
      set.add(step);
    } else expect(list.remove(link)).toBe(set.delete(link.value));
    expect([list.size, list.all()]).toEqual([set.size, [...set]]);
  }
});
