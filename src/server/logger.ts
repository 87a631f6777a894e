/**
 * The part of pino's logger interface that a node uses. It is declared here so that programs that
 * embed a node do not need pino's types.
 */
export interface NodeLogger {
  level: string;
  trace(details: unknown, message?: string, ...more: unknown[]): void;
  debug(details: unknown, message?: string, ...more: unknown[]): void;
  info(details: unknown, message?: string, ...more: unknown[]): void;
  warn(details: unknown, message?: string, ...more: unknown[]): void;
  error(details: unknown, message?: string, ...more: unknown[]): void;
  fatal(details: unknown, message?: string, ...more: unknown[]): void;
  silent(details: unknown, message?: string, ...more: unknown[]): void;
  child(bindings: Record<string, unknown>, options?: object): NodeLogger;
}
