#!/usr/bin/env node
/**
 * The entry point of the `holdfast` command. It loads as little as possible, because loading takes
 * most of a short command's time and delays a node's signal handlers.
 */
import { withOptionsLast } from "./command-line.js";
import { enableCompileCache } from "./compile-cache.js";
import { becomeOffline, becomeServer, isOffline } from "./server-program.js";
import { refuseOldNode } from "./supported-node.js";

refuseOldNode(process.versions.node);
enableCompileCache();
const argv = withOptionsLast(process.argv.slice(2));
const [name, ...rest] = argv;
if (name === "serve") becomeServer(rest);
else if (isOffline(argv)) becomeOffline(argv);
else void import("./run.js").then(({ run }) => run(name === "version" ? ["--version"] : argv));
