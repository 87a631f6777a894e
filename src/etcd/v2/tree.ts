/** Arranges the records below a directory as a tree. */

import { ITEMS_PER_STEP, type Steps, sorted } from "../steps.js";
import { directoryNode, type Expiration, fileNode, type ShownRecord, type V2Node } from "./node.js";
import { directoryKey, directoryOf } from "./paths.js";

interface Directory {
  /** The directory's own record if it has one, and otherwise the first record below it. */
  record: ShownRecord;
  readonly children: Map<string, Directory | ShownRecord>;
}

const isDirectory = (child: Directory | ShownRecord): child is Directory => "children" in child;

const isHidden = (name: string): boolean => name.startsWith("_");

const byName = (a: string, b: string): number => (a < b ? -1 : 1);

export class Tree {
  readonly #path: string;
  readonly #recursive: boolean;
  readonly #top = new Map<string, Directory | ShownRecord>();
  readonly #leases = new Set<string>();

  constructor(path: string, recursive: boolean) {
    this.#path = path;
    this.#recursive = recursive;
  }

  /** Records must be added in key order. If `/a` and `/a/b` both exist, `/a` is shown as a file. */
  add(record: ShownRecord): void {
    const rest = record.key.slice(directoryKey(this.#path).length);
    const names = rest.split("/");
    const last = names.pop() ?? "";
    let children = this.#top;
    for (const name of names) {
      if (name === "" || isHidden(name)) return;
      let child = children.get(name);
      if (child === undefined) {
        child = { record, children: new Map() };
        children.set(name, child);
        this.#note(record);
      }
      if (!isDirectory(child)) return;
      if (!this.#recursive) return;
      children = child.children;
    }
    if (last === "" || isHidden(last)) return;
    children.set(last, record);
    this.#note(record);
  }

  /** Returns the leases of all entries in the tree. */
  leases(): readonly string[] {
    return [...this.#leases];
  }

  nodes(expirationOf: (lease: string | undefined) => Expiration): Steps<readonly V2Node[]> {
    let count = 0;
    function* shown(directory: string, children: Directory["children"]): Steps<readonly V2Node[]> {
      const nodes: V2Node[] = [];
      for (const name of yield* sorted([...children.keys()], byName)) {
        if (++count % ITEMS_PER_STEP === 0) yield;
        const child = children.get(name) as Directory | ShownRecord;
        if (!isDirectory(child)) {
          nodes.push(fileNode(child, expirationOf(child.lease)));
          continue;
        }
        const { record } = child;
        const path = directoryKey(directory) + name;
        const own = directoryOf(record.key) === path ? expirationOf(record.lease) : {};
        nodes.push(directoryNode(path, record, own, yield* shown(path, child.children)));
      }
      return nodes;
    }
    return shown(this.#path, this.#top);
  }

  #note({ lease }: ShownRecord): void {
    if (lease !== undefined) this.#leases.add(lease);
  }
}
