/**
 * The commands that need no running node: `holdfast backup verify`, `backup restore`, `backup
 * from-etcd` and `config check`. src/cli/frame/server-program.ts runs this program for them.
 */
import { dropEmpty } from "../variables.js";
import { offlineCommands, onOutputError } from "./commands.js";

process.stdout.on("error", onOutputError);
// A warning that cannot be written must not interrupt a restore.
process.stderr.on("error", () => {});
const givenVariables = { ...process.env };
dropEmpty(process.env);
void offlineCommands(givenVariables).parseAsync(process.argv);
