/**
 * The parameters of a fleet run, the CPU time of each step of a node, and the fleet size that
 * follows from both. The command line loads this file before the module hooks, so the file must not
 * import values from the product.
 */
import type { Random } from "../../../src/base/ports.js";

export const FLEET_FAULTS = ["killLeader", "killFollower", "killOften", "freeze", "reset"] as const;
export const SILENT_FAULTS = ["vanish", "freeze", "isolate"] as const;
const WRITES = ["burst", "steady", "none"] as const;

export interface FleetPlan {
  readonly fault: (typeof FLEET_FAULTS)[number];
  /** Selects a run of silent.ts, which ignores `fault`, `load`, `writes` and `ttlMs`. */
  readonly silent?: (typeof SILENT_FAULTS)[number];
  /** The size of the fleet, as a multiple of the capacity. */
  readonly load: number;
  readonly tls: boolean;
  /** Each client writes once at each fault, or once in each TTL, or never. */
  readonly writes: (typeof WRITES)[number];
  /** The factor by which all steps take longer than on a 2 GHz core. */
  readonly slowness: number;
  readonly ttlMs: number;
}

/** Milliseconds of a node's main thread. */
export interface Costs {
  readonly accept: number;
  /** The TLS handshake, if any, and the WebSocket upgrade. */
  readonly tls: number;
  readonly upgrade: number;
  readonly close: number;
  /** Reading or writing one frame, without its messages. */
  readonly frame: number;
  readonly hello: number;
  readonly keepAlive: number;
  readonly request: number;
}

/** The costs were measured on a saturated 2 GHz core, except for TLS, which is an estimate. */
export const costsOf = ({ tls, slowness }: FleetPlan): Costs => ({
  accept: 0.2 * slowness,
  tls: (tls ? 2 : 0) * slowness,
  upgrade: 0.6 * slowness,
  close: 0.18 * slowness,
  frame: (tls ? 0.03 : 0.02) * slowness,
  hello: 0.19 * slowness,
  keepAlive: 0.04 * slowness,
  request: 0.09 * slowness,
});

/** A reconnect consists of a handshake, a hello with a keep-alive, and a check of the lock. */
function reconnectMs({ accept, tls, upgrade, frame, hello, keepAlive, request }: Costs): number {
  return accept + tls + upgrade + (2 * frame + hello + keepAlive) + (2 * frame + request);
}

/** The number of real clients. Each of two surviving nodes receives a sixth of them. */
export const sizeOf = (plan: FleetPlan): number =>
  Math.round((plan.load * 6 * 0.35 * Math.min(plan.ttlMs, 40_000)) / reconnectMs(costsOf(plan)));

/** Draws the parameters that `given` leaves open. */
export function drawPlan(random: Random, given: Partial<FleetPlan>): FleetPlan {
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)] as T;
  return {
    fault: pick(FLEET_FAULTS),
    load: pick([0.5, 0.9, 2]),
    tls: pick([false, true]),
    writes: pick(WRITES),
    slowness: pick([1, 1, 4]),
    ttlMs: 15_000,
    ...given,
  };
}

/** Parses the value of `--fleet`, such as `any` or `fault=freeze,load=2,tls=true`. */
export function parsePlan(text: string): Partial<FleetPlan> {
  if (text === "any") return {};
  return Object.assign({}, ...text.split(",").map(parseParameter));
}

export const formatPlan = (plan: Partial<FleetPlan>): string =>
  Object.entries(plan)
    .map(([name, value]) => `${name}=${value}`)
    .join();

function parseParameter(text: string): Partial<FleetPlan> {
  const [name, value] = text.split("=");
  const fault = FLEET_FAULTS.find(one => one === value);
  const writes = WRITES.find(one => one === value);
  const silent = SILENT_FAULTS.find(one => one === value);
  if (name === "silent" && silent !== undefined) return { silent };
  if (name === "fault" && fault !== undefined) return { fault };
  if (name === "writes" && writes !== undefined) return { writes };
  if (name === "tls" && (value === "true" || value === "false")) return { tls: value === "true" };
  if ((name === "load" || name === "slowness" || name === "ttlMs") && Number(value) > 0)
    return { [name]: Number(value) };
  throw new Error(`--fleet does not accept ${text}; see --help`);
}
