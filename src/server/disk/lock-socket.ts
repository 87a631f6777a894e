/**
 * Locks a data directory by creating a Unix socket inside it. Unlike an abstract socket, this
 * socket works on macOS and is visible to every process that sees the directory, even in another
 * container. The lock persists while its owner is suspended. Once the owner dies, the socket
 * refuses connections.
 *
 * Each process binds a unique name before it checks for other sockets. If two processes start
 * together, at least one of them therefore finds the other. Names are never reused, so a dead
 * owner's socket can be removed without a race.
 *
 * A socket whose owner runs on another host also refuses connections, so that owner appears to be
 * dead. Two hosts that share a network file system therefore do not detect each other.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import * as net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

const NAME_FORM = /^lock-[0-9a-f]{16}$/;
/**
 * A socket path is limited to 104 bytes on macOS and 108 on Linux. Longer paths are silently
 * truncated.
 */
const MAX_SOCKET_PATH_BYTES = 103;

/** The error codes that result from connecting to a socket whose owner has died. */
const DEAD: ReadonlySet<string | undefined> = new Set(["ECONNREFUSED", "ENOENT", "ENOTSOCK"]);

/**
 * The error codes from a file system that does not support sockets, such as some container mounts.
 */
const UNSUPPORTED: ReadonlySet<string | undefined> = new Set([
  "EPERM",
  "EINVAL",
  "ENOSYS",
  "ENOTSUP",
  "EOPNOTSUPP",
]);

export type SocketLock =
  | { readonly kind: "held"; release(done: () => void): void }
  | { readonly kind: "taken"; readonly by: string }
  | { readonly kind: "unsupported" }
  | { readonly kind: "failed"; readonly error: NodeJS.ErrnoException };

/** Tries to lock the directory. `done` is called once, in a later event-loop iteration. */
export function lockBySocket(directory: string, done: (lock: SocketLock) => void): void {
  const name = `lock-${randomBytes(8).toString("hex")}`;
  withShortPath(directory, (error, short, forget) => {
    if (error !== null) return done({ kind: "failed", error });
    const end = (lock: SocketLock): void => {
      forget();
      done(lock);
    };
    const server = net.createServer(socket => socket.destroy());
    server.once("error", (failure: NodeJS.ErrnoException) =>
      end(UNSUPPORTED.has(failure.code) ? { kind: "unsupported" } : failed(failure)),
    );
    server.listen(join(short, name), () => {
      server.removeAllListeners("error");
      server.on("error", () => {}); // A failed accept does not affect the lock.
      // The socket alone must not keep the process running.
      server.unref();
      const release = (released: () => void): void => {
        fs.unlink(join(directory, name), () => server.close(() => released()));
      };
      findOwner(directory, short, name, (problem, owner) => {
        if (problem === null && owner === null) end({ kind: "held", release });
        else release(() => end(owner === null ? failed(problem) : { kind: "taken", by: owner }));
      });
    });
  });
}

const failed = (error: NodeJS.ErrnoException | null): SocketLock => ({
  kind: "failed",
  error: error ?? new Error("unknown"),
});

/** Looks for the socket of another live process, and removes the sockets of dead processes. */
function findOwner(
  directory: string,
  short: string,
  own: string,
  done: (error: NodeJS.ErrnoException | null, owner: string | null) => void,
): void {
  fs.readdir(directory, (error, names) => {
    if (error !== null) return done(error, null);
    const others = names.filter(name => NAME_FORM.test(name) && name !== own);
    const next = (): void => {
      const name = others.pop();
      if (name === undefined) {
        done(null, null);
        return;
      }
      answers(join(short, name), isAlive => {
        if (isAlive) done(null, join(directory, name));
        else fs.unlink(join(directory, name), next);
      });
    };
    next();
  });
}

/**
 * Checks whether a socket's owner is alive. The owner is assumed to be alive unless it is proven
 * dead. A full backlog or a permission error does not prove that the owner is dead.
 */
function answers(path: string, done: (isAlive: boolean) => void): void {
  const socket = net.connect(path);
  socket.once("connect", () => {
    socket.destroy();
    done(true);
  });
  socket.on("error", (error: NodeJS.ErrnoException) => done(!DEAD.has(error.code)));
}

/** On Linux, this directory contains a short path for every open file. */
const OPEN_FILES = "/proc/self/fd";

/**
 * Provides a path to the directory that is short enough for a socket. A temporary symbolic link is
 * the last resort, because everything outside the data directory may be read-only.
 */
function withShortPath(
  directory: string,
  done: (error: NodeJS.ErrnoException | null, short: string, forget: () => void) => void,
): void {
  const longest = join(directory, `lock-${"0".repeat(16)}`);
  if (Buffer.byteLength(longest) <= MAX_SOCKET_PATH_BYTES) {
    setImmediate(done, null, directory, () => {});
    return;
  }
  if (fs.existsSync(OPEN_FILES)) {
    fs.open(directory, "r", (error, fd) => {
      done(error, `${OPEN_FILES}/${fd}`, () => fs.close(fd, () => {}));
    });
    return;
  }
  const link = join(tmpdir(), `holdfast-${randomBytes(8).toString("hex")}`);
  fs.symlink(fs.realpathSync(directory), link, error => {
    done(error, link, () => fs.unlink(link, () => {}));
  });
}
