/**
 * Reads the nodes of a settings file as etcd does, which follows YAML 1.1. The document is parsed
 * with the failsafe schema, so that `name: 007` stays text. This file adds the parts of YAML 1.1
 * that generated files rely on: null, the words for booleans, aliases and merge keys.
 */
import { type Document, isAlias, isMap, isScalar, isSeq, type Pair, type YAMLMap } from "yaml";

const NULL = /^(~|null|Null|NULL)$/;
const TRUE = /^(y|yes|on)$/i;
const FALSE = /^(n|no|off)$/i;

export const nameOf = ({ key }: Pair): string => (isScalar(key) ? String(key.value) : "");

export class YamlValues {
  readonly #document: Document;

  constructor(document: Document) {
    this.#document = document;
  }

  /** Follows an alias. An alias without an anchor is returned unchanged. */
  resolve(node: unknown): unknown {
    return isAlias(node) ? (node.resolve(this.#document) ?? node) : node;
  }

  /** Returns the word that makes `node` null, such as `~`, or null if `node` is something else. */
  nullWordOf(node: unknown): string | null {
    const word = this.#wordOf(node);
    return NULL.test(word) ? word : null;
  }

  /** Returns "true" or "false" for a word such as `yes` or `off`, and null for anything else. */
  booleanOf(node: unknown): string | null {
    const word = this.#wordOf(node);
    if (TRUE.test(word)) return "true";
    return FALSE.test(word) ? "false" : null;
  }

  /**
   * Converts a scalar to text, a list to comma-separated text, and YAML's null to "". Returns null
   * for anything else.
   */
  textOf(node: unknown): string | null {
    const value = this.resolve(node);
    if (!isSeq(value)) return this.#scalarOf(value);
    const items = value.items.map(item => this.#scalarOf(this.resolve(item)));
    return items.includes(null) ? null : items.filter(item => item !== "").join(",");
  }

  /**
   * Returns the pairs of a map, including the pairs that it inherits with `<<`. The map's own keys
   * take precedence. An invalid merge is returned as an ordinary pair.
   */
  pairsOf(map: YAMLMap, outer: readonly YAMLMap[] = []): Pair[] {
    const path = [...outer, map];
    const own: Pair[] = [];
    const inherited: Pair[] = [];
    for (const pair of map.items) {
      const value = this.resolve(pair.value);
      const sources = isSeq(value) ? value.items.map(item => this.resolve(item)) : [value];
      const maps = sources.filter(one => isMap(one)).filter(one => !path.includes(one));
      if (nameOf(pair) !== "<<" || maps.length < sources.length) own.push(pair);
      else inherited.push(...maps.flatMap(one => this.pairsOf(one, path)));
    }
    const all = [...own, ...inherited];
    return all.filter((pair, at) => all.findIndex(one => nameOf(one) === nameOf(pair)) === at);
  }

  #scalarOf(value: unknown): string | null {
    if (value === null || this.nullWordOf(value) !== null) return "";
    return isScalar(value) ? String(value.value ?? "") : null;
  }

  /** Returns the text of a scalar that has neither quotes nor a tag, and "" for any other node. */
  #wordOf(node: unknown): string {
    const value = this.resolve(node);
    const isPlain = isScalar(value) && value.type === "PLAIN" && value.tag === undefined;
    return isPlain ? String(value.value) : "";
  }
}
