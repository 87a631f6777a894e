/** Runs the program of the workload `queue-tenants` through disasters. */
import { useTenants } from "../queue-tenants/program.js";
import type { Program } from "./program.js";

export const tenantProgram = (me: Program): Promise<void> =>
  useTenants({
    client: me.client,
    random: me.random,
    model: () => me.site.era.tenants.model,
    isOver: () => me.site.isOver,
    isInDisaster: () => me.site.isInDisaster,
    sleep: ms => me.sleep(ms),
    sized: text => me.sized(text),
    count: what => me.progressed(what),
    tolerate: (error, also) => me.tolerate(error, also),
    fail: what => me.site.fail(what),
  });
