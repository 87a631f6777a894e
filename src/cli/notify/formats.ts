/** The request that each chat service expects. */
import { withoutCodeMarks } from "./chat-text.js";
import type { Message } from "./message.js";

export interface Format {
  /** Matches the host, path and query of the service's webhooks. */
  readonly urls?: RegExp;
  /** Present if the service accepts less than `MAX_TEXT_LENGTH`. */
  readonly maxTextBytes?: number;
  /** Present if the body is not JSON. */
  readonly contentType?: string;
  /** Present if the service prescribes the header's form. */
  readonly userAgent?: string;
  /** Whether the service forbids further requests to a webhook that has responded with 404. */
  readonly isGoneAfter404?: boolean;
  adjustUrl?(url: URL): void;
  body(message: Message): string;
}

const DISCORD_SUPPRESS_EMBEDS = 4;

/** A card's Markdown has no code spans, so the text is in `TextRun`s, which ignore all markup. */
const adaptiveCard = (text: string): object => ({
  $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
  type: "AdaptiveCard",
  version: "1.2",
  body: withoutCodeMarks(text)
    .split("\n")
    .filter(line => line !== "")
    .map(line => ({ type: "RichTextBlock", inlines: [{ type: "TextRun", text: line }] })),
});

export type FormatName = "json" | "slack" | "discord" | "teams" | "google-chat" | "ntfy";

export const FORMATS: Readonly<Record<FormatName, Format>> = {
  json: { body: message => JSON.stringify(message) },
  slack: {
    // Workflows have the same host, but other paths.
    urls: /^hooks\.slack(?:-gov)?\.com\/services\//,
    // Mattermost would show this escape in code spans, so the `json` format cannot use it.
    body: message => JSON.stringify({ ...message, text: message.text.replaceAll("&", "&amp;") }),
  },
  discord: {
    urls: /^(?:\w+\.)?discord(?:app)?\.com\//,
    maxTextBytes: 2_000,
    userAgent: "DiscordBot (holdfast-notify, 1)",
    isGoneAfter404: true,
    adjustUrl(url) {
      url.pathname = url.pathname.replace(/\/slack\/?$/, "");
      // Discord otherwise reports success before it has stored the message.
      url.searchParams.set("wait", "true");
    },
    body: ({ text: content }) =>
      JSON.stringify({ content, allowed_mentions: { parse: [] }, flags: DISCORD_SUPPRESS_EMBEDS }),
  },
  teams: {
    urls: /^[^/]+\.(?:logic\.azure|api\.powerplatform)\.com\//,
    body(message) {
      const contentType = "application/vnd.microsoft.card.adaptive";
      const attachments = [{ contentType, contentUrl: null, content: adaptiveCard(message.text) }];
      // Custom workflows have the same hosts, and read the fields of the `json` format.
      return JSON.stringify({ ...message, type: "message", attachments });
    },
  },
  "google-chat": {
    urls: /^chat\.googleapis\.com\//,
    body: ({ text }) => JSON.stringify({ text }),
  },
  ntfy: {
    // A URL with a template expects JSON.
    urls: /^ntfy\.sh\/(?!.*[?&](?:tpl|template)=)/,
    contentType: "text/plain; charset=utf-8",
    body: ({ text }) => withoutCodeMarks(text),
  },
};

export const formatOf = ({ hostname, pathname, search }: URL): Format =>
  Object.values(FORMATS).find(({ urls }) => urls?.test(`${hostname}${pathname}${search}`)) ??
  FORMATS.json;
