/** The faults, the routes from the clients to the cluster, and the systems that can be selected. */

export type Fault =
  | { readonly kind: "vanish" | "freeze" | "cut-off"; readonly victim: "leader" | "follower" }
  | { readonly kind: "loss"; readonly share: number }
  | { readonly kind: "distance"; readonly roundTripMs: number };

export const CASES = {
  "leader-vanishes": { kind: "vanish", victim: "leader" },
  "leader-freezes": { kind: "freeze", victim: "leader" },
  "leader-cut-off": { kind: "cut-off", victim: "leader" },
  "follower-vanishes": { kind: "vanish", victim: "follower" },
  "follower-freezes": { kind: "freeze", victim: "follower" },
  "follower-cut-off": { kind: "cut-off", victim: "follower" },
  "loss-5": { kind: "loss", share: 0.05 },
  "loss-20": { kind: "loss", share: 0.2 },
  "round-trip-400": { kind: "distance", roundTripMs: 400 },
} as const satisfies Record<string, Fault>;
export type CaseName = keyof typeof CASES;

export const ROUTES = ["list", "dns", "haproxy", "nginx", "caddy", "traefik"] as const;
export type Route = (typeof ROUTES)[number];
export type Balancer = Exclude<Route, "list" | "dns">;
export const isBalancer = (route: Route): route is Balancer => route !== "list" && route !== "dns";

/** `etcd-api` is Holdfast with etcd's Go client. */
export const SYSTEMS = ["holdfast", "etcd", "etcd-api"] as const;
export type System = (typeof SYSTEMS)[number];

export interface Selection {
  readonly name: CaseName;
  readonly route: Route;
  readonly system: System;
}

/** The input of trial.ts. */
export interface Trial extends Selection {
  /** An empty directory for data, configuration files and the result. */
  readonly directory: string;
  readonly programs: Readonly<Record<"relay" | "goDriver" | "python" | "etcd", string>>;
}
