#!/usr/bin/env node
/**
 * The `holdfast` command. Loads as little as possible: loading takes most of a short command's
 * time, and a node should handle its first signal soon.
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
