/**
 * The packages that the bundles replace with empty modules. They are a fifth of the server's code
 * and never run. See `noSchemas` in src/api/http/server.ts.
 */
export const STUBBED = ["@fastify/ajv-compiler", "@fastify/fast-json-stringify-compiler"];
