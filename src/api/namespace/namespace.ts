/**
 * Adds a namespace's prefix to the names in requests, and removes it from results, errors and
 * events. The rest of the node sees only full names. The schemas say which strings are names.
 */
import { hash } from "node:crypto";
import type { OperationName, PushedEvent } from "holdfast-protocol";
import { ErrorDetails, EVENT_FIELDS, OPERATIONS } from "holdfast-protocol/schemas";
import type { Mutable } from "../../base/mutable.js";
import type { CallContext, Failure, Outcome } from "../../replica/coordinator/index.js";
import { RequestError } from "../calls/failure.js";
import { RelativeTexts } from "./texts.js";
import { compileWalk, type Fields, OUTSIDE, type Place, type Visitor, type Walk } from "./walk.js";

const WALKS = new Map<object, Walk | null>();

function walkOf(schema: object): Walk | null {
  if (!WALKS.has(schema)) WALKS.set(schema, compileWalk(schema));
  return WALKS.get(schema) ?? null;
}

const EVENTS = new Map(
  Object.entries(EVENT_FIELDS).map(([event, properties]) => [event, { properties }]),
);

const isOfCluster = ({ role }: Place, { kind }: Fields): boolean =>
  role === "subject" && (kind === "cluster" || kind === "member");

const invalid = (parameter: string, message: string): RequestError =>
  new RequestError({ code: "INVALID_PARAMETER", message, details: { parameter } });

/** Adds the prefix. */
class Inward implements Visitor {
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  text(name: string, place: Place, owner: Fields): string {
    if (isOfCluster(place, owner)) return name;
    const { field, role, maxBytes } = place;
    // The keys below an empty name are the queue of the lock with the namespace's own name.
    if (role === "directory" ? !/[^/]/.test(name) : role === "name" && name === "")
      throw invalid(field, `${field} must not be empty in a namespace`);
    const limitBytes = maxBytes - this.#prefix.length;
    if (name.length <= limitBytes) return this.#prefix + name;
    throw new RequestError({
      code: "KEY_TOO_LARGE",
      message: `${field} is longer than ${limitBytes} bytes, which is what this namespace leaves of the limit of ${maxBytes}; shorten it`,
      details: { parameter: field, limitBytes },
    });
  }

  selection(span: Fields, isFilterable: boolean): void {
    if (span["toEnd"] === true) {
      span["toEnd"] = undefined;
      span["rangeEnd"] = endOf(this.#prefix);
    }
    // A list of names omits the empty name, which only a caller outside can have created.
    if (isFilterable) span["after"] ??= this.#prefix;
    if (span["prefix"] !== undefined || span["key"] !== undefined) return;
    span["prefix"] = this.#prefix;
    // A list without a prefix omits the names that the caller may not see, instead of failing.
    if (isFilterable) span["isPrefixImplied"] = true;
  }
}

/** `0` is the character after the slash. */
const endOf = (prefix: string): string => `${prefix.slice(0, -1)}0`;

/** Removes the prefix from one result, error or event. */
class Outward implements Visitor {
  readonly #prefix: string;
  readonly #findNames: (visitor: Visitor) => void;
  #texts: RelativeTexts | null = null;
  #names: string[] | null = null;

  /** `findNames` visits the names that the sentences may repeat. */
  constructor(prefix: string, findNames: (visitor: Visitor) => void) {
    this.#prefix = prefix;
    this.#findNames = findNames;
  }

  text(text: string, place: Place, owner: Fields): string | undefined | typeof OUTSIDE {
    if (place.role === "prose") return this.prose(text);
    if (place.role === "command") return this.#relative().command(text);
    if (isOfCluster(place, owner)) return text;
    if (text.startsWith(this.#prefix)) return text.slice(this.#prefix.length);
    return place.role === "requested" ? "" : OUTSIDE;
  }

  prose(text: string): string {
    if (!text.includes(this.#prefix)) return text;
    this.#names ??= this.#allNames();
    return this.#relative().prose(text, this.#names);
  }

  #relative(): RelativeTexts {
    this.#texts ??= new RelativeTexts(this.#prefix);
    return this.#texts;
  }

  #allNames(): string[] {
    const names = new Set<string>();
    this.#findNames({
      text: (text, { role }) => {
        // A message about a grant's key names its lock.
        if (role !== "prose") names.add(text).add(text.slice(0, text.lastIndexOf("/")));
        return text;
      },
    });
    return [...names].filter(name => name.length > this.#prefix.length);
  }
}

export class Namespace {
  /** Ends in a slash. */
  readonly prefix: string;
  readonly #inward: Inward;
  /** The last client ID with its replacement. A WebSocket has only one. */
  #client = { given: "", scoped: "" };

  /** `name` must be valid, as in `staging/billing`. */
  constructor(name: string) {
    this.prefix = `${name}/`;
    this.#inward = new Inward(this.prefix);
  }

  /** Returns valid parameters with full names. Throws {@link RequestError}. */
  params(operation: OperationName, params: Fields): Fields {
    const declared: { params: object; needsRoot?: string } = OPERATIONS[operation];
    if (declared.needsRoot !== undefined)
      throw invalid(
        "namespace",
        `${operation} is not available in a namespace, because ${declared.needsRoot}; use an endpoint without a path`,
      );
    return walkOf(declared.params)?.(params, this.#inward) ?? params;
  }

  /**
   * Gives each namespace its own request IDs, so that a stored response is never returned in
   * another namespace. All nodes must derive the same IDs, in every release.
   */
  context(given: CallContext): CallContext {
    const context: Mutable<CallContext> = { namespace: this.prefix, ...given };
    const { request, idempotencyKey } = given;
    // No header can contain a line feed, so a caller outside a namespace cannot send such a key.
    if (idempotencyKey !== undefined) context.idempotencyKey = `\n${this.#hash(idempotencyKey)}`;
    if (request === undefined) return context;
    const { client, number, low } = request;
    if (client !== this.#client.given)
      this.#client = { given: client, scoped: this.#hash(client).slice(0, client.length) };
    context.request = { client: this.#client.scoped, number, low };
    return context;
  }

  #hash(id: string): string {
    return hash("sha256", `${this.prefix}\n${id}`);
  }

  /** `params` have full names. */
  outcome<Name extends OperationName>(
    operation: Name,
    params: Fields,
    outcome: Outcome<Name>,
  ): Outcome<Name> {
    const declared = OPERATIONS[operation];
    const walkParams = walkOf(declared.params);
    if (!outcome.ok) {
      // The details of the other operations, such as a member's `name`, have no prefix.
      if (walkParams === null && !("needsNamespace" in declared)) return outcome;
      const failure = this.#failure(outcome.failure, visitor => walkParams?.(params, visitor));
      return { ok: false, failure };
    }
    const walk = walkOf(declared.result);
    if (walk === null) return outcome;
    const outward = new Outward(this.prefix, visitor => {
      walk(outcome.result, visitor);
      walkParams?.(params, visitor);
    });
    return { ok: true, result: walk(outcome.result, outward) as never };
  }

  /** Returns null for an event about a name outside, which the same lease may hold. */
  event(event: PushedEvent): PushedEvent | null {
    if (event.event === "end" && event.error !== undefined)
      return { ...event, error: this.#failure(event.error, () => {}) };
    if ("name" in event && !event.name.startsWith(this.prefix)) return null;
    const walk = walkOf(EVENTS.get(event.event) as object);
    return walk === null ? event : (walk(event, new Outward(this.prefix, () => {})) as never);
  }

  #failure(failure: Failure, findParams: (visitor: Visitor) => void): Failure {
    const { code, message, details } = failure;
    const walk = walkOf(ErrorDetails) as Walk;
    const outward = new Outward(this.prefix, visitor => {
      walk(details ?? {}, visitor);
      findParams(visitor);
    });
    // An administrator needs the full name to grant the missing permission.
    const told = { code, message: code === "PERMISSION_DENIED" ? message : outward.prose(message) };
    if (details === undefined) return told;
    const relative = walk(details, outward);
    if (details["rangeEnd"] === endOf(this.prefix)) relative["toEnd"] = true;
    return { ...told, details: relative };
  }
}
