/**
 * The TypeScript client against the scenarios. To test another client instead:
 *
 *     CONFORMANCE_DRIVER="ruby driver.rb" npx vitest run test/conformance/clients.test
 */
import { join } from "node:path";
import { describeClient } from "./describe-client.js";
import { FOLDER } from "./suite.js";

const own = process.env.CONFORMANCE_DRIVER;
if (own !== undefined) describeClient(own, own.split(" "));
else describeClient("TypeScript", [process.execPath, join(FOLDER, "drivers/typescript.mjs")]);
