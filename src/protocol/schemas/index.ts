/** holdfast-protocol/schemas: the registry and its schemas. Loads TypeBox; see ../index.ts. */
export * from "./fields.js";
export { ErrorDetails, EVENT_FIELDS } from "./names.js";
export { COMMON_ERRORS, OPERATIONS, type Registry, WRITE_ERRORS } from "./registry.js";
export type { Rule } from "./rules.js";
