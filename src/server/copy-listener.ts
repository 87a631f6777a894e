/** The entry point of the short-lived process that copies a listening descriptor. */
import { returnCopies } from "../transport/acceptors.js";

returnCopies(process);
