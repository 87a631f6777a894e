/**
 * Finds the ranges that contain a key. This is an AVL tree of the distinct ranges, ordered by
 * (from, to). Each node stores the greatest range end in its subtree. Adding or removing a range
 * takes O(log n) time, and a search takes O(log n) time per range found. Existing libraries do not
 * fit, because they use closed intervals of numbers and do a linear search to remove one of many
 * equal intervals.
 *
 *     add("a", "c", 1); add("b", null, 2);   // null: to the end of the keyspace
 *     each("b", …) visits 1 and 2; each("c", …) visits 2
 */
interface Node<T> {
  readonly from: string;
  readonly to: string | null;
  readonly items: Set<T>;
  left: Node<T> | null;
  right: Node<T> | null;
  height: number;
  /** The greatest `to` of this node and all below it. */
  lastTo: string | null;
}

export class RangeTree<T> {
  #root: Node<T> | null = null;

  add(from: string, to: string | null, item: T): void {
    const found = this.#find(from, to);
    if (found !== null) found.items.add(item);
    else this.#root = insert(this.#root, from, to, item);
  }

  /** Does nothing if the item is not in the tree. */
  delete(from: string, to: string | null, item: T): void {
    const found = this.#find(from, to);
    if (found === null || !found.items.delete(item)) return;
    if (found.items.size === 0) this.#root = remove(this.#root, from, to);
  }

  /** Visits every item whose range contains `key`. */
  each(key: string, visit: (item: T) => void): void {
    eachIn(this.#root, key, visit);
  }

  #find(from: string, to: string | null): Node<T> | null {
    let node = this.#root;
    while (node !== null) {
      const order = compare(from, to, node);
      if (order === 0) return node;
      node = order < 0 ? node.left : node.right;
    }
    return null;
  }
}

/**
 * The recursion depth equals the tree's height, which is below 45 for any number of ranges that
 * fits in memory.
 */
function eachIn<T>(node: Node<T> | null, key: string, visit: (item: T) => void): void {
  if (node === null || (node.lastTo !== null && node.lastTo <= key)) return;
  eachIn(node.left, key, visit);
  if (node.from > key) return;
  if (node.to === null || key < node.to) node.items.forEach(visit);
  eachIn(node.right, key, visit);
}

function compare<T>(from: string, to: string | null, node: Node<T>): number {
  if (from !== node.from) return from < node.from ? -1 : 1;
  if (to === node.to) return 0;
  return to !== null && (node.to === null || to < node.to) ? -1 : 1;
}

function insert<T>(node: Node<T> | null, from: string, to: string | null, item: T): Node<T> {
  if (node === null)
    return { from, to, items: new Set([item]), left: null, right: null, height: 1, lastTo: to };
  if (compare(from, to, node) < 0) node.left = insert(node.left, from, to, item);
  else node.right = insert(node.right, from, to, item);
  return balanced(node);
}

function remove<T>(node: Node<T> | null, from: string, to: string | null): Node<T> | null {
  if (node === null) return null;
  const order = compare(from, to, node);
  if (order < 0) node.left = remove(node.left, from, to);
  else if (order > 0) node.right = remove(node.right, from, to);
  else if (node.left === null) return node.right;
  else if (node.right === null) return node.left;
  else {
    let next = node.right;
    while (next.left !== null) next = next.left;
    next.right = remove(node.right, next.from, next.to);
    next.left = node.left;
    return balanced(next);
  }
  return balanced(node);
}

const heightOf = <T>(node: Node<T> | null): number => node?.height ?? 0;

/** Updates the node's summary of its subtree, and returns the root of the rebalanced subtree. */
function balanced<T>(node: Node<T>): Node<T> {
  const { left, right } = node;
  const difference = heightOf(left) - heightOf(right);
  if (difference > 1 && left !== null) {
    if (heightOf(left.left) < heightOf(left.right)) node.left = rotated(left, "right");
    return rotated(node, "left");
  }
  if (difference < -1 && right !== null) {
    if (heightOf(right.right) < heightOf(right.left)) node.right = rotated(right, "left");
    return rotated(node, "right");
  }
  renew(node);
  return node;
}

/** Rotates the tree so that the child on `side` replaces its parent. */
function rotated<T>(node: Node<T>, side: "left" | "right"): Node<T> {
  const other = side === "left" ? "right" : "left";
  const child = node[side];
  if (child === null) return node;
  node[side] = child[other];
  child[other] = node;
  renew(node);
  renew(child);
  return child;
}

function renew<T>(node: Node<T>): void {
  const { left, right, to } = node;
  node.height = 1 + Math.max(heightOf(left), heightOf(right));
  node.lastTo = later(
    to,
    later(left === null ? to : left.lastTo, right === null ? to : right.lastTo),
  );
}

const later = (a: string | null, b: string | null): string | null =>
  a === null || b === null ? null : a > b ? a : b;
