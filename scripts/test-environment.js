// The environment variables of the processes that tests start, under vitest and under pytest.
import { fileURLToPath } from "node:url";

const PRELOAD = fileURLToPath(new URL("short-lived.cjs", import.meta.url));

export const TEST_ENVIRONMENT = {
  // Node 20 parses these certificates at each start, which takes longer than the rest of the start.
  // The tests create their own certificates.
  NODE_EXTRA_CA_CERTS: "",
  // npm may still need them for its registry.
  REGISTRY_CA_CERTS: process.env.REGISTRY_CA_CERTS ?? process.env.NODE_EXTRA_CA_CERTS ?? "",
  NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} --require ${JSON.stringify(PRELOAD)}`.trim(),
};
