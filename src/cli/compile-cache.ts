/**
 * Enables Node's cache of compiled code (Node 22.8 and later), because a short command spends much
 * of its time compiling the bundle.
 *
 * Node runs whatever code it finds in the cache. The default cache directory is in /tmp, where
 * another user could create the directory first and plant code in it. The cache is therefore used
 * only in a directory that no other user can modify.
 */
import { existsSync, mkdirSync, realpathSync, statSync } from "node:fs";
import Module from "node:module";
import { dirname, isAbsolute, join } from "node:path";

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/** Whether only `uid` and root can change the directory or replace one of its ancestors. */
function isPrivate(directory: string, uid: number): boolean {
  const own = statSync(directory);
  if (own.uid !== uid || (own.mode & WRITABLE_BY_OTHERS) !== 0) return false;
  for (let path = realpathSync(directory); path !== dirname(path); path = dirname(path)) {
    const { uid: owner, mode } = statSync(dirname(path));
    if (owner !== uid && owner !== 0) return false;
    if ((mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0) return false;
  }
  return true;
}

/**
 * Creates the cache directory of the user `uid`. Returns null if there is no safe place for the
 * directory.
 */
export function cacheDirectory(variables: NodeJS.ProcessEnv, uid: number): string | null {
  const { XDG_CACHE_HOME: cacheHome, HOME: home = "" } = variables;
  let directory = cacheHome || home;
  if (!isAbsolute(directory)) return null;
  try {
    for (const name of [...(cacheHome ? [] : [".cache"]), "holdfast", "compile-cache"]) {
      const inner = join(directory, name);
      if (!existsSync(inner)) {
        // Under sudo, HOME may belong to another user. Do not leave files owned by root in that
        // user's home directory.
        if (!isPrivate(directory, uid)) return null;
        mkdirSync(inner, { recursive: true, mode: 0o700 });
      }
      directory = inner;
    }
    return isPrivate(directory, uid) ? realpathSync(directory) : null;
  } catch {
    return null; // The home directory is missing or read-only, as is usual for a service.
  }
}

/**
 * Enables the cache. If NODE_COMPILE_CACHE is set, that variable takes precedence and Node enables
 * the cache itself.
 */
export function enableCompileCache(): void {
  const { enableCompileCache: enable } = Module as { enableCompileCache?: (path: string) => void };
  const { NODE_COMPILE_CACHE: chosen, NODE_DISABLE_COMPILE_CACHE: disabled } = process.env;
  const uid = process.geteuid?.();
  if (enable === undefined || uid === undefined || chosen || disabled) return;
  const directory = cacheDirectory(process.env, uid);
  if (directory !== null) enable(directory);
}
