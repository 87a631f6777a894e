/** All targets, in the order in which they run. */
import type { FuzzTarget } from "../target.js";
import { client } from "./client.js";
import { connections } from "./connections.js";
import { cronExpression, crontab } from "./cron.js";
import { etcd } from "./etcd.js";
import { http } from "./http.js";
import { http2 } from "./http2.js";
import { peer } from "./peer.js";
import { raftMessage } from "./raft-message.js";
import { state } from "./state.js";
import { stateSnapshot } from "./state-snapshot.js";
import { storage } from "./storage.js";
import { websocket } from "./websocket.js";
import { zoneFiles } from "./zone-file.js";

export const TARGETS: readonly FuzzTarget[] = [
  storage,
  state,
  stateSnapshot,
  raftMessage,
  peer,
  websocket,
  http,
  http2,
  connections,
  etcd,
  client,
  cronExpression,
  crontab,
  zoneFiles,
];
