/** Reads credentials from the same environment variables as the `holdfast` command. */
import * as fs from "node:fs";
import { fileBytes, MAX_TOKEN_FILE_BYTES, tokenText, withoutInvisible } from "holdfast-protocol";
import type { ConnectOptions } from "../core/index.js";

type Credentials = Pick<ConnectOptions, "token" | "user" | "password">;

/**
 * Adds credentials from the environment unless `options` contains a token or user. The token file
 * is read for each connection, so the token can be rotated.
 */
export function withCredentials(options: ConnectOptions, variables: NodeJS.ProcessEnv) {
  const { token, user, password, ...others } = options;
  if (token !== undefined || user !== undefined) return options;
  // An undefined field, as in `{ token: settings.token }`, must not override the environment.
  const given = password === undefined ? {} : { password };
  return { ...others, ...fromVariables(variables), ...given };
}

/** An empty file is not an error, because a cluster without access control needs no token. */
function tokenReader(file: string): () => Promise<string> {
  let hasWarned = false;
  return async () => {
    const token = tokenText(file, fileBytes(fs, file, MAX_TOKEN_FILE_BYTES));
    if (token === "" && !hasWarned) {
      hasWarned = true;
      process.emitWarning(`the token file ${file} is empty, so the client sends no token`, {
        code: "HOLDFAST_EMPTY_TOKEN_FILE",
      });
    }
    return token;
  };
}

function fromVariables(variables: NodeJS.ProcessEnv): Credentials {
  const {
    HOLDFAST_AUTH_TOKEN_FILE: file,
    HOLDFAST_USER: user,
    HOLDFAST_PASSWORD: password = "",
  } = variables;
  const token = withoutInvisible(variables.HOLDFAST_AUTH_TOKEN ?? "");
  if (token) return { token };
  if (file) return { token: tokenReader(file) };
  const name = user?.trim();
  return name ? { user: name, password } : {};
}
