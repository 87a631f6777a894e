/** An action changes the cluster's state. Before an action runs, a dialog explains its effects. */
import { signal } from "@preact/signals";
import type { Text } from "../words.js";

export interface Said {
  /** The operator's name, which is shown to the affected clients. */
  readonly by: string;
  readonly why: string;
  /** The values that were entered, by field name. */
  readonly values: Readonly<Record<string, string>>;
}

interface BaseField {
  readonly name: string;
  readonly label: string;
  readonly value: string;
  readonly hint?: string;
}

/** The value of a `flag` is "yes" or "". A `time` has no zone, and a `text` may be empty. */
interface PlainField extends BaseField {
  readonly kind: "flag" | "time" | "text";
}

/** A `count` is a whole number, and a `limit` is a whole number or empty. */
interface NumberField extends BaseField {
  readonly kind: "number" | "count" | "limit";
  /**
   * The node's bounds, in the field's unit. The browser checks them, because the node's error would
   * name a parameter and a unit that the dialog does not show.
   */
  readonly range: readonly [min: number, max: number];
}

export type Field = PlainField | NumberField;

export interface Action {
  readonly title: string;
  readonly name: Text;
  /** True if the action concerns the cluster or a member, and therefore all namespaces. */
  readonly isOfCluster?: boolean;
  /**
   * A sentence that says how much the action affects, which every bulk action needs. A function is
   * called repeatedly while the dialog is open.
   */
  readonly extent?: string | (() => Promise<string>);
  /** The effects of the action, one sentence each. */
  readonly effects: readonly string[];
  /** The objects that the action affects, each with a remark. */
  readonly items?: readonly (readonly [string, string])[];
  /** The label of the confirm button. */
  readonly verb: string;
  /**
   * If set, the dialog asks for a reason. The reason is optional with `asked` and required with
   * `wanted`. Disruptive actions use `wanted`.
   */
  readonly reason?: "asked" | "wanted";
  readonly fields?: readonly Field[];
  readonly isDangerous?: boolean;
  /** True if the action may need several writes, so that a failure can leave it partly done. */
  readonly isBatched?: boolean;
  /** The previous step, to which the user can return. */
  readonly back?: Action;
  /**
   * Runs the action, and resolves with a confirmation message or with the next step. The message
   * states only what a response from the cluster has confirmed.
   */
  readonly run: (said: Said) => Promise<string | Action>;
}

/** Returns the parameters `by` and `why`, unless they are empty. */
export const named = (by: string, why: string): { by?: string; why?: string } => ({
  ...(by === "" ? {} : { by }),
  ...(why === "" ? {} : { why }),
});

/** The action whose dialog is open. */
export const proposed = signal<Action | null>(null);

/**
 * Whether the user has unlocked the actions. Actions are locked by default to guard against
 * accidental changes. The user unlocks them with a click, and they lock again automatically.
 */
export const isUnlocked = signal(false);
const UNLOCKED_MS = 15 * 60_000;
let ending: ReturnType<typeof setTimeout> | undefined;

export function setUnlocked(isOpen: boolean): void {
  isUnlocked.value = isOpen;
  clearTimeout(ending);
  if (isOpen) ending = setTimeout(() => setUnlocked(false), UNLOCKED_MS);
}

/** An action with the label of its button. */
export interface Offer {
  readonly label: string;
  readonly action: Action;
}
