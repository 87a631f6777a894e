/**
 * The workloads of `npm run bench` and `npm run bench -- compare`; README.md says what each does.
 */

export interface Workload {
  readonly workload: string;
  readonly workers: number;
  readonly connections: number;
  /** The client that drives Holdfast. The default is the TypeScript client. */
  readonly by?: "etcd-client" | "go-client";
  /** Measured only when it is named, so that a complete run stays short. */
  readonly isExtra?: true;
  /** Makes the driver run `operation` with JSON documents of this size, instead of 32 bytes. */
  readonly documents?: { readonly operation: string; readonly bytes: number };
}

const withDocuments = (operation: string, kb: number): Workload => ({
  workload: `${operation}-${kb}kb`,
  workers: 256,
  connections: 8,
  isExtra: true,
  documents: { operation, bytes: 1_000 * kb },
});

export const WORKLOADS: readonly Workload[] = [
  { workload: "put", workers: 256, connections: 8 },
  { workload: "put", workers: 256, connections: 256 },
  { workload: "get", workers: 256, connections: 8 },
  { workload: "get", workers: 256, connections: 256, isExtra: true },
  { workload: "prefix-read", workers: 256, connections: 8, isExtra: true },
  { workload: "lock-cycle", workers: 256, connections: 8 },
  { workload: "lock-cycle", workers: 256, connections: 256 },
  { workload: "lock-cycle", workers: 1, connections: 1 },
  { workload: "go-lock-cycle", workers: 256, connections: 8, by: "go-client" },
  { workload: "go-lock-cycle", workers: 256, connections: 256, by: "go-client", isExtra: true },
  { workload: "go-lock-cycle", workers: 1, connections: 1, by: "go-client", isExtra: true },
  { workload: "hand-over", workers: 64, connections: 8 },
  { workload: "hand-over", workers: 64, connections: 64, isExtra: true },
  { workload: "queue-cycle", workers: 64, connections: 8, isExtra: true },
  { workload: "http-put", workers: 64, connections: 64 },
  { workload: "http-lock-cycle", workers: 64, connections: 64 },
  { workload: "etcd-put", workers: 256, connections: 8, by: "etcd-client" },
  { workload: "etcd-put", workers: 256, connections: 256, by: "etcd-client", isExtra: true },
  { workload: "etcd-mutex", workers: 256, connections: 8, by: "etcd-client" },
  { workload: "etcd-mutex", workers: 256, connections: 256, by: "etcd-client", isExtra: true },
  { workload: "etcd-prefix-read", workers: 256, connections: 8, by: "etcd-client", isExtra: true },
  withDocuments("put", 2),
  withDocuments("put", 20),
  withDocuments("get", 20),
  withDocuments("locked-put", 20),
  { ...withDocuments("etcd-put", 2), by: "etcd-client" },
  { ...withDocuments("etcd-put", 20), by: "etcd-client" },
];

/**
 * Those that `only` names, such as `put,lock-cycle/8`: a workload with all its numbers of
 * connections, or with one. Throws if a name fits none.
 */
export function chosen(only: string): readonly Workload[] {
  const names = only.split(",").map(name => name.trim());
  const fits = (name: string, { workload, connections }: Workload): boolean =>
    name === workload || name === `${workload}/${connections}`;
  const unknown = names.find(name => !WORKLOADS.some(each => fits(name, each)));
  if (unknown !== undefined) {
    const known = WORKLOADS.map(({ workload, connections }) => `${workload}/${connections}`);
    throw new Error(`unknown workload "${unknown}": there are ${known.join(", ")}`);
  }
  return WORKLOADS.filter(each => names.some(name => fits(name, each)));
}
