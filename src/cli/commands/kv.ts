/** The key-value commands. `watch` is not included here, because it may run a child command. */
import type { Command } from "commander";
import { append } from "../kv/append.js";
import { del } from "../kv/del.js";
import { put } from "../kv/put.js";
import { get, range } from "../kv/read.js";
import { txn } from "../kv/txn.js";
import { undelete } from "../kv/undelete.js";

export const kvCommands: readonly (() => Command)[] = [put, append, get, del, undelete, range, txn];
