/** The default owner, which identifies this process to operators who inspect its locks. */
import { hostname, userInfo } from "node:os";

/** Returns the default owner, in the form `user@host:pid`. */
export const defaultOwner = (): string =>
  `${orUnknown(userName)}@${orUnknown(() => hostname().slice(0, 128))}:${process.pid}`;

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container's user may have no name.
    return String(process.getuid?.() ?? "unknown");
  }
}

/** Deno may deny access to the user name and host name. */
function orUnknown(read: () => string): string {
  try {
    return read();
  } catch {
    return "unknown";
  }
}
