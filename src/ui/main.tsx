/** The entry point of the web UI, which is served at `/ui`. */
import { render } from "preact";
import { Frame } from "./frame.js";
import { keepUpToDate } from "./live.js";

render(<Frame />, document.body);
void keepUpToDate();
