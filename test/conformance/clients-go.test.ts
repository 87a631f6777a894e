/** The Go client against the scenarios. */
import { join } from "node:path";
import { runOrThrow } from "../../scripts/test/commands.js";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";
import { describeClient } from "./describe-client.js";

const DRIVER = join(ROOT, "node_modules/.cache/holdfast-go/conformance");

const build = ["-C", "clients/go", "build", "-o", DRIVER, "./internal/conformance"];
await runOrThrow([pathOf("go"), ...build], { env: GO_BUILD });

describeClient("Go", [DRIVER], ["barrier", "discover", "latch"]);
