#!/usr/bin/env node
/**
 * The entry point of the `holdfast` command. It loads as little code as possible, because a short
 * command spends most of its time loading. Loading also delays the installation of a node's signal
 * handlers.
 */
import { encodingProblem } from "./argument-encoding.js";
import { withOptionsLast } from "./command-line.js";
import { enableCompileCache } from "./compile-cache.js";
import { exitOnUnhandledSignals } from "./first-process.js";
import { becomeOffline, becomeServer, isOffline } from "./frame/server-program.js";
import { refuseOldNode } from "./supported-node.js";
import { withVerbTranslated } from "./verbs.js";

refuseOldNode(process.versions.node);
enableCompileCache();
const argv = withVerbTranslated(withOptionsLast(process.argv.slice(2)));
const [name, ...rest] = argv;
if (name !== "serve" && process.pid === 1) exitOnUnhandledSignals();
const problem = name === "serve" || isOffline(argv) ? encodingProblem() : null;
if (problem !== null) {
  process.stderr.write(`holdfast: ${problem}\n`);
  process.exitCode = 2;
} else if (name === "serve") becomeServer(rest);
else if (isOffline(argv)) becomeOffline(argv);
else void import("./run.js").then(({ run }) => run(name === "version" ? ["--version"] : argv));
