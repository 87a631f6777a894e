/** The Python client against the scenarios. */
import { describeClient } from "./describe-client.js";
import { pythonDriver } from "./suite.js";

describeClient("Python", pythonDriver());
