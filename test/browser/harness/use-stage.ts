/** The stage of a test file: opened before its tests, and closed after them. */
import { type Client, type ConnectOptions, connect } from "holdfast-client";
import { afterAll, beforeAll } from "vitest";
import { Stage } from "./stage.js";

/** `opened` gets the stage, and a client of its cluster; both are closed after the tests. */
export function useStage(
  opened: (stage: Stage, client: Client) => void,
  { flags, options }: { readonly flags?: string[]; readonly options?: ConnectOptions } = {},
): void {
  let stage: Stage | undefined;
  let client: Client | undefined;
  beforeAll(async () => {
    stage = await Stage.open(1, flags);
    client = connect(stage.cluster.endpoints, options);
    opened(stage, client);
  });
  afterAll(async () => {
    await client?.close();
    await stage?.close();
  });
}
