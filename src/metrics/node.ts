/** The node's gauges and counters that have no labels. */
import { counter, type Family, gauge } from "./family.js";

/** Help texts, keyed by metric name without the `holdfast_` prefix. */
const HELP: Readonly<Record<string, string>> = {
  applied_index: "The last log entry that is applied here.",
  calls_denied_total: "Requests refused for want of a right.",
  calls_would_be_denied_total: "Requests that would be refused if rights were enforced.",
  commands_appended_total: "Commands that this node appended to the log as the leader.",
  commit_index: "The last log entry that is known here to be committed.",
  connections: "Client sessions inside the node.",
  entries_appended_total: "Log entries that this node appended as the leader.",
  entries_applied_total: "Log entries applied here.",
  forward_asks_total: "Batches of writes forwarded to the leader.",
  has_leader: "1 if this node knows a leader.",
  heap_limit_bytes: "The heap that the process may have.",
  is_leader: "1 if this node leads.",
  item_waits: "Workers that wait here for an item of a work queue.",
  keepalive_rounds_total: "Rounds to a majority for keep-alives.",
  keepalives_confirmed_total: "Leases renewed by these rounds.",
  last_index: "The last log entry here.",
  last_term: "The term of the last log entry here.",
  lease_expiries_proposed_total: "Expiries of leases proposed by this node as the leader.",
  lease_timers: "Leases that this node times as the leader.",
  leases_attached: "Leases whose clients are connected here.",
  losses_pushed_total: "Losses reported to clients that are connected here.",
  passwords_right_total: "Logins with a right password.",
  passwords_wrong_total: "Logins with a wrong password.",
  peers: "The other members of the cluster.",
  peers_connected: "The other members that are connected to this one.",
  proposals_again_total: "Writes proposed again after they were certainly lost.",
  proposals_pending: "Writes in flight.",
  proposals_settled_total: "Writes with a response.",
  proposals_unknown_total: "Writes answered with OUTCOME_UNKNOWN.",
  read_rounds_total: "Rounds to a majority for reads.",
  reads_total: "Reads served.",
  revision: "The revision of the key-value store, as applied here.",
  snapshot_bytes_total: "Bytes of the snapshots written here.",
  snapshot_index: "The last log entry in the newest snapshot here.",
  snapshots_failed_total: "Snapshots that could not be written here.",
  snapshots_written_total: "Snapshots written here.",
  state_configured_locks: "Locks with settings of their own.",
  state_dead_items: "Items of work queues that were given up.",
  state_entries: "Lock requests, held and waiting.",
  socket_threads: "Threads that own the sockets of clients; 0: the main thread does.",
  socket_threads_busy_seconds_total: "Time in which these threads were not idle, all together.",
  state_history_bytes: "Size of the history.",
  state_history_changes: "Changes in the history.",
  state_idempotency_keys: "Idempotency keys with stored responses.",
  state_jobs: "Jobs whose runs are remembered.",
  state_keys: "Keys.",
  state_leases: "Leases.",
  state_lines: "Lock queues.",
  state_max_state_bytes: "How large the state may become.",
  state_queue_items: "Items of work queues.",
  state_request_clients: "Clients with stored responses.",
  state_sequences: "Sequences of numbers.",
  state_state_bytes: "Size of the state by its own count.",
  state_work_queues: "Work queues.",
  term: "Raft's term, which grows with every election.",
  waits: "Queued lock requests that this node answers.",
  waits_granted_total: "Queued lock requests of this node that were granted.",
  watch_changes_told_total: "Changes sent to watches.",
  watches: "Watches.",
};

const snake = (name: string): string =>
  name
    .replace(/([a-z0-9])([A-Z])/g, "$1_$2")
    .replace(/[^A-Za-z0-9_]/g, "_")
    .toLowerCase();

/** By Prometheus convention, a metric is a counter if and only if its name ends in `_total`. */
export const nodeMetrics = (values: Readonly<Record<string, number>>): Family[] =>
  Object.entries(values).map(([key, value]) => {
    const name = snake(key);
    return (name.endsWith("_total") ? counter : gauge)(`holdfast_${name}`, HELP[name] ?? "", value);
  });
