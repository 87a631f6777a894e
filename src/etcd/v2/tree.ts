/** Arranges the records below a directory as a tree. */

import { directoryNode, type Expiration, fileNode, type ShownRecord, type V2Node } from "./node.js";
import { directoryKey, directoryOf } from "./paths.js";

interface Directory {
  /** The directory's own record if it has one, and otherwise the first record below it. */
  record: ShownRecord;
  readonly children: Map<string, Directory | ShownRecord>;
}

const isDirectory = (child: Directory | ShownRecord): child is Directory => "children" in child;

const isHidden = (name: string): boolean => name.startsWith("_");

const byName = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number =>
  a < b ? -1 : 1;

export class Tree {
  readonly #path: string;
  readonly #recursive: boolean;
  readonly #top = new Map<string, Directory | ShownRecord>();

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
      }
      if (!isDirectory(child)) return;
      if (!this.#recursive) return;
      children = child.children;
    }
    if (last !== "" && !isHidden(last)) children.set(last, record);
  }

  /** Returns the leases of all entries in the tree. */
  leases(): readonly string[] {
    const leases = new Set<string>();
    const collect = (children: ReadonlyMap<string, Directory | ShownRecord>): void => {
      for (const child of children.values()) {
        const { lease } = isDirectory(child) ? child.record : child;
        if (lease !== undefined) leases.add(lease);
        if (isDirectory(child)) collect(child.children);
      }
    };
    collect(this.#top);
    return [...leases];
  }

  nodes(expirationOf: (lease: string | undefined) => Expiration): readonly V2Node[] {
    const shown = (
      directory: string,
      children: ReadonlyMap<string, Directory | ShownRecord>,
    ): readonly V2Node[] =>
      [...children].sort(byName).map(([name, child]) => {
        if (!isDirectory(child)) return fileNode(child, expirationOf(child.lease));
        const { record } = child;
        const path = directoryKey(directory) + name;
        const own = directoryOf(record.key) === path ? expirationOf(record.lease) : {};
        return directoryNode(path, record, own, shown(path, child.children));
      });
    return shown(this.#path, this.#top);
  }
}
