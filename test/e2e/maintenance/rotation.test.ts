/** The rotation of a token, as docs/operating/security.md describes it. See README.md. */
import { test } from "vitest";
import { installations, TIMEOUT_MS } from "./installation.js";

const install = installations();

/** Only a write that is committed just after a revocation meets the state machine's rejection. */
const ROTATIONS = 2;

test("rotating a token interrupts no program", { timeout: TIMEOUT_MS }, async () => {
  const app = await install();
  let current = await app.giveToken();
  await app.startFleet();
  for (let done = 0; done < ROTATIONS; done++) {
    const old = current;
    current = await app.giveToken();
    await app.revoke(old);
    await app.fleet.keepsWorking();
  }
  await app.fleet.finish();
});
