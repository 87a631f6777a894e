/** The options that `notify` and `cron` share, and the handling of the secret URLs. */
import { scryptSync } from "node:crypto";
import { type Command, InvalidArgumentError, Option } from "commander";
import { LIMITS } from "holdfast-protocol";
import { misuseError } from "../frame/context.js";
import { namespaceOf } from "../frame/endpoints.js";
import { durationWithin } from "../frame/program.js";
import type { Announce } from "../held/messages.js";
import { Channel, type ClusterLabel, type Receiver } from "./channel.js";
import type { Clock } from "./delivery.js";
import { FORMATS, type FormatName, formatOf } from "./formats.js";
import { Heartbeat } from "./heartbeat.js";
import { Notifier, type NotifierOptions } from "./notifier.js";
import { pipeTo } from "./piped-command.js";
import { parsedUrl, readUrlFile } from "./urls.js";
import { webhookReceiver } from "./webhook.js";

const URL_VARIABLE = "HOLDFAST_WEBHOOK";
const FILE_VARIABLE = "HOLDFAST_WEBHOOK_FILE";
const HEARTBEAT_VARIABLE = "HOLDFAST_HEARTBEAT_URL";
export const DEFAULT_REMIND_MS = 86_400_000;
const DEFAULT_SETTLE_MS = 300_000;
const DEFAULT_UNREACHABLE_MS = 60_000;

export interface NotifyOptions {
  readonly endpoints?: string;
  readonly clusterName?: string;
  readonly format?: FormatName;
  readonly heartbeat?: string;
  readonly only?: readonly string[];
  readonly remind?: number;
  readonly settle?: number;
  readonly team?: string;
  readonly unreachable?: number;
  readonly withOutput?: boolean;
}

function shortText(text: string): string {
  if (text !== "" && Buffer.byteLength(text) <= LIMITS.textBytes) return text;
  throw new InvalidArgumentError(`it must have 1 to ${LIMITS.textBytes} bytes.`);
}

const addPrefix = (prefix: string, earlier: readonly string[] = []): readonly string[] => [
  ...earlier,
  shortText(prefix),
];

const remindMs = (text: string): number =>
  text === "never" ? Number.POSITIVE_INFINITY : durationWithin("1m", "365d")(text);

/** `flag` is the webhook's option. The URLs have no parser, whose errors would print them. */
export const withNotifyOptions = (command: Command, flag: string): Command =>
  command
    .option(`--${flag} <url>`, `post messages about problems to this URL (env: ${URL_VARIABLE})`)
    .option(`--${flag}-file <file>`, `read the URL from this file (env: ${FILE_VARIABLE})`)
    .addOption(
      new Option("--format <name>", "format of the messages (default: chosen by the URL)").choices(
        Object.keys(FORMATS),
      ),
    )
    .option(
      "--cluster-name <name>",
      "name of the cluster in messages (default: its ID and address)",
    )
    .option(
      "--heartbeat <url>",
      `call this URL every minute while notifications work (env: ${HEARTBEAT_VARIABLE})`,
    )
    .option("--only <prefix>", "report only names with this prefix (repeatable)", addPrefix)
    .option(
      "--remind <duration>",
      "repeat open problems at this interval, or never (default 1d)",
      remindMs,
    )
    .option(
      "--settle <duration>",
      "time for which a problem must be absent before it ends (default 5m)",
      durationWithin("0", "24h"),
    )
    .option(
      "--team <name>",
      "elect one sender with the notifiers of this team (default: the user's name)",
      shortText,
    )
    .option(
      "--unreachable <duration>",
      "time after which an unavailable cluster is reported (default 1m)",
      durationWithin("1s", "24h"),
    )
    .option("--with-output", "include the output of failed runs, which may contain secrets");

const OPTION_NAMES = [
  "clusterName",
  "format",
  "heartbeat",
  "only",
  "remind",
  "settle",
  "team",
  "unreachable",
  "withOutput",
] as const;

export const hasNotifyOptions = (options: NotifyOptions): boolean =>
  OPTION_NAMES.some(name => options[name] !== undefined);

export interface Destination {
  readonly channel: Channel;
  readonly cluster: ClusterLabel;
  readonly heartbeat: Receiver | undefined;
  /** Equal for notifiers that must share their work. It may be a secret. */
  readonly identity: string;
}

/** Returns a hash for names of keys and files. It is slow, so that it reveals no weak password. */
export const keyOf = ({ identity }: Destination, scope: readonly unknown[]): string =>
  scryptSync(JSON.stringify([identity, scope]), "holdfast notify", 8).toString("hex");

function labelOf({ clusterName, endpoints = "localhost" }: NotifyOptions): ClusterLabel {
  // The endpoints have not been validated yet, and may contain a password.
  const [address = ""] = endpoints
    .trim()
    .replace(/^.*@|^\w+:\/\//, "")
    .split(/[,/?\s]/);
  return {
    name: clusterName || undefined,
    address,
    namespace: namespaceOf(endpoints) || undefined,
  };
}

const commandReceiver =
  (command: readonly string[]): Receiver =>
  async (body, signal) => {
    const failure = await pipeTo(command, `${body}\n`, signal);
    return failure && { ...failure, rejection: failure.isUncertain ? undefined : "possible" };
  };

/** Parses a URL, and keeps it from the commands that this process starts and from `ps`. */
function takeUrl(text: string, what: string, announce: Announce): URL {
  const url = parsedUrl(text, what);
  for (const [name, value = ""] of Object.entries(process.env)) {
    if (value.trim() !== text) continue;
    delete process.env[name];
    announce("warning", `commands do not inherit ${name}, because it contains ${what}`);
  }
  if (process.argv.some(word => word.includes(text))) {
    // The arguments change too, so that the title for a second URL does not reveal the first.
    process.argv = process.argv.map(word => word.replace(text, "***"));
    process.title = ["holdfast", ...process.argv.slice(2)].join(" ");
  }
  return url;
}

/** Removes a variable from the environment. An empty variable counts as unset. */
function takeVariable(name: string): string | undefined {
  const value = process.env[name] || undefined;
  delete process.env[name];
  return value;
}

interface GivenDestination {
  readonly url: string | undefined;
  readonly file: string | undefined;
  readonly command?: readonly string[];
}

/**
 * Returns the destination that the options or the variables name, or null if there is none. Call
 * this before starting any process. Throws INVALID_PARAMETER.
 */
export function takeDestination(
  { command = [], ...given }: GivenDestination,
  options: NotifyOptions,
  announce: Announce,
): Destination | null {
  const inherited = { url: takeVariable(URL_VARIABLE), file: takeVariable(FILE_VARIABLE) };
  const common = { cluster: labelOf(options), heartbeat: takeHeartbeat(options, announce) };
  const isGiven = given.url !== undefined || given.file !== undefined;
  if (command.length > 0) {
    if (isGiven) throw misuseError("give either a webhook or a command, not both");
    const format = FORMATS[options.format ?? "json"];
    const channel = new Channel(commandReceiver(command), format, common.cluster);
    return { ...common, channel, identity: JSON.stringify(command) };
  }
  const { url, file } = isGiven ? given : inherited;
  if (url !== undefined && file !== undefined)
    throw misuseError("the webhook is given both as a URL and as a file; give only one of them");
  const text = (file === undefined ? url : readUrlFile(file))?.trim();
  if (text === undefined) {
    if (common.heartbeat !== undefined)
      announce("warning", `the heartbeat is not sent without a webhook; set ${FILE_VARIABLE}`);
    return null;
  }
  const webhook = takeUrl(text, "the webhook's URL", announce);
  const identity = webhook.href;
  const format = options.format === undefined ? formatOf(webhook) : FORMATS[options.format];
  format.adjustUrl?.(webhook);
  const channel = new Channel(webhookReceiver(webhook, format.contentType), format, common.cluster);
  return { ...common, channel, identity };
}

function takeHeartbeat({ heartbeat }: NotifyOptions, announce: Announce): Receiver | undefined {
  const inherited = takeVariable(HEARTBEAT_VARIABLE);
  const text = (heartbeat ?? inherited)?.trim();
  if (text === undefined) return undefined;
  return webhookReceiver(takeUrl(text, "the heartbeat's URL", announce));
}

export const CLOCK: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

type NotifierHost = Pick<
  NotifierOptions,
  "client" | "owner" | "announce" | "exitsIfDenied" | "hostProblems"
>;

export function notifierFor(
  destination: Destination,
  options: NotifyOptions,
  host: NotifierHost,
): Notifier {
  const only = [...new Set(options.only ?? [""])].sort();
  const { channel, heartbeat } = destination;
  return new Notifier({
    ...host,
    channel,
    clock: CLOCK,
    group: keyOf(destination, only),
    only,
    heartbeat: heartbeat && new Heartbeat(heartbeat, CLOCK, host.announce),
    team: options.team,
    endpoints: options.endpoints,
    settleMs: options.settle ?? DEFAULT_SETTLE_MS,
    unreachableMs: options.unreachable ?? DEFAULT_UNREACHABLE_MS,
    remindMs: options.remind ?? DEFAULT_REMIND_MS,
    withOutput: options.withOutput === true,
  });
}
