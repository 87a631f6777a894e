/**
 * The entry point of a node. Process 1 of a container receives only the signals for which it has a
 * handler, so a SIGTERM that arrived while the program was loading would be lost. This file
 * therefore installs a temporary handler first, which program.ts later replaces.
 */
process.on("SIGTERM", () => process.exit(0));
void import("./program.js");
