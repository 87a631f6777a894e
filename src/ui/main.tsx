/** The entry point of the web UI, which is served at `/ui`. */
import { render } from "preact";
import { App } from "./frame.js";
import { keepUpToDate } from "./live.js";

render(<App />, document.body);
void keepUpToDate();
