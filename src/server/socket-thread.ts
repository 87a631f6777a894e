/** The entry point of a socket thread. */
import { parentPort, workerData } from "node:worker_threads";
import type { ThreadData } from "../transport/sockets/index.js";
import { OpenSockets } from "../transport/sockets/open-sockets.js";
import { SocketServer } from "../transport/sockets/socket-server.js";
import { nodeClock, nodeEndOfTurn } from "./ports/index.js";

const { counts, thread, maxSockets } = workerData as ThreadData;
const open = new OpenSockets(counts, thread, maxSockets);
if (parentPort !== null) new SocketServer(parentPort, open, nodeClock, nodeEndOfTurn);
