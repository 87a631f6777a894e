/**
 * `holdfast config check FILE` shows the settings that `serve --config-file FILE` would use in this
 * environment, and the source of each value.
 */

import { type Configuration, ConfigurationError, configurationFrom } from "../configuration.js";
import { withoutDiscovery } from "../discovery/index.js";
import { shownUrl } from "../discovery/request.js";
import { type DiscoverySource, discoverySource } from "../discovery/settings.js";
import { rejectEtcdData } from "../etcd-data.js";
import { describeIgnored, translatedFrom } from "../etcd-flags.js";
import { etcdVariableOf } from "../etcd-variables.js";
import { environmentName, FLAG_NAMES, type Flags, fieldOf, serveCommand } from "../flags.js";
import { rejectLostSettings } from "../lost-settings.js";
import { settingsOf } from "../settings.js";
import { readSources, type Sources, withOrigin } from "../sources.js";
import { readCertificates } from "../tls/certificates.js";
import { unusedPeerCrl } from "../tls/settings.js";
import type { Variables } from "../variables.js";

/** Returns the flags that `serve` would read from environment variables. */
function flagsOfVariables(): Flags {
  let found: Flags = {};
  serveCommand(flags => {
    found = flags;
  }).parse([], { from: "user" });
  return found;
}

/**
 * Validates the settings. An error also lists the environment variables that are set, because a
 * variable can make the configuration invalid even if the file is correct.
 */
function checked(flags: Flags, fields: readonly string[], sources: Sources): Configuration {
  try {
    return configurationFrom(flags, () => true);
  } catch (thrown) {
    const error = withOrigin(thrown, sources);
    if (!(error instanceof ConfigurationError) || fields.length === 0) throw error;
    const names = FLAG_NAMES.filter(flag => fields.includes(fieldOf(flag))).map(environmentName);
    const set = names.join(", ");
    throw new ConfigurationError(
      `${error.message} (these environment variables override the file: ${set})`,
    );
  }
}

/** Returns the discovery settings, with any passwords removed from their URLs. */
function shownSource(source: DiscoverySource | null): Record<string, string> {
  if (source?.kind === "url") return { discovery: shownUrl(source.url) };
  if (source?.kind !== "endpoints") return {};
  return { "discovery-endpoints": source.endpoints.map(shownUrl).join() };
}

/** Returns the report to print. Throws ConfigurationError if the settings are invalid. */
export function checkConfig(
  file: string,
  isJson: boolean,
  variables: Variables = process.env,
): string {
  const { configFile: _other, ...ofVariables } = flagsOfVariables();
  const sources = readSources({ ...ofVariables, configFile: file }, variables);
  const { configFile: _file, ...flags } = sources.flags;
  rejectLostSettings(sources);
  const source = discoverySource(flags);
  const configuration = checked(withoutDiscovery(flags), Object.keys(ofVariables), sources);
  rejectEtcdData(configuration);
  for (const tls of [configuration.clientTls, configuration.peerTls])
    if (tls !== null && tls.pair !== null) readCertificates({ ...tls, pair: tls.pair });
  // Scripts may compare the JSON output with the stored peer URLs.
  const peerScheme = isJson ? "http" : undefined;
  const shown = { ...settingsOf(flags, configuration, peerScheme), ...shownSource(source) };
  // The members are unknown until discovery has run.
  if (source !== null) delete shown["initial-cluster"];
  const settings = Object.entries(shown).map(([flag, value]) => {
    const field = fieldOf(flag);
    const translated = translatedFrom(flags, field);
    let from = translated === undefined ? "default" : "file";
    const ofEtcd = translated ?? flag;
    if (sources.fromEtcdVariables.includes(ofEtcd)) from = etcdVariableOf(ofEtcd);
    if (Object.hasOwn(sources.ofFile, field)) from = "file";
    if (Object.hasOwn(ofVariables, field)) from = environmentName(flag);
    return { flag, value, from };
  });
  if (isJson) return JSON.stringify({ file, settings });
  const width = Math.max(...settings.map(({ flag }) => flag.length));
  const lines = settings.map(
    ({ flag, value, from }) =>
      `${flag.padEnd(width)}  ${value}${from === "file" ? "" : ` (${from})`}`,
  );
  const ignored = [describeIgnored(flags), unusedPeerCrl(flags)].filter(text => text !== null);
  return [`${file} is valid:`, ...lines, ...ignored].join("\n");
}
