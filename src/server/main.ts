/**
 * The entry point of a node. Process 1 of a container receives only the signals for which it has a
 * handler. Loading the program takes a while, so this file handles any signal that arrives during
 * loading. program.ts then installs its own handlers.
 */
process.on("SIGTERM", () => process.exit(0));
void import("./program.js");
