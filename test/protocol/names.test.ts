/** Every string of the protocol is either marked as a name, or is known not to be one. */
import { ERRORS } from "holdfast-protocol";
import { ErrorDetails, OPERATIONS } from "holdfast-protocol/schemas";
import { expect, test } from "vitest";

const words = (text: string): string[] => text.trim().split(/\s+/);

/**
 * A namespace leaves the strings with these field names unchanged. Add a field only if it can never
 * contain a key or a name. If it can, mark it with `marked` in each of its schemas instead.
 */
const NEVER_NAMES = words(`
  actor afterName by changedBy clientUrls clusterId code cron cursor dedupeKey description enables
  error fingerprint group id label labels lastError leader lease leases member newestTenant nodeId
  note oldestRelease output owner password peerUrls prevValue priorityLabel progress reason
  replacing role roles scheduledDate search source tenant text to token tz unconfirmedMembers
  unreachable user value version waiters waitingFor warnings why workers
`);

// biome-ignore lint/suspicious/noExplicitAny: a schema of any shape.
function unmarkedFields(schema: any, field = ""): string[] {
  if (schema.type === "string")
    return schema.const === undefined && schema["x-name"] === undefined ? [field] : [];
  const { items, anyOf = [], $defs = {}, patternProperties = {}, properties = {} } = schema;
  const inner = [items ?? [], anyOf, Object.values($defs), Object.values(patternProperties)].flat();
  return [
    ...inner.flatMap(one => unmarkedFields(one, field)),
    ...Object.entries(properties).flatMap(([name, one]) => unmarkedFields(one, name)),
  ];
}

test("every string in parameters and results is classified", () => {
  const unmarked = Object.entries(OPERATIONS).flatMap(([operation, { params, result }]) =>
    [params, result].flatMap(one => unmarkedFields(one)).map(field => ({ operation, field })),
  );
  expect(unmarked.filter(({ field }) => !NEVER_NAMES.includes(field))).toEqual([]);
  expect(NEVER_NAMES.filter(name => !unmarked.some(({ field }) => field === name))).toEqual([]);
});

/** The details of errors that contain no key or name, and the prose between them. */
const OTHER_DETAILS = words(`
  actor ahead allow budget by claims count currentToken didYouMean expectations field floor
  holderCount host isHeld isLoading isRestored isStarting jobs lateMs leader lease limit limitBytes
  locks looks low lowestNumber member mode mutes nextNumber note of oldestRevision operation origin
  outcome owner parameter position quietForMs reason requested retryAfterMs revision role rule runs
  sequenceKeys slot tenant toEnd token tooOld unreachable user verb why work workers
  a each for missing or permission range record the waitsFor with
`);

test("every detail of an error is classified", () => {
  const known = [...Object.keys(ErrorDetails.properties), ...OTHER_DETAILS];
  const details = Object.values(ERRORS).flatMap(({ details }) => details.match(/\w+/g) ?? []);
  expect(details.filter(word => !known.includes(word))).toEqual([]);
});
