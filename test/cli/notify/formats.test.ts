/** The requests for each chat service. No test contacts a service. */
import { expect, test } from "vitest";
import { Channel } from "../../../src/cli/notify/channel.js";
import type { Event } from "../../../src/cli/notify/events.js";
import { FORMATS, type FormatName, formatOf } from "../../../src/cli/notify/formats.js";

/** Returns the body of a message about 99 failures with long texts and many lines of output. */
function largestBody(format: FormatName, cause = "磁盘已满 ".repeat(100)): string {
  const events = Array.from(
    { length: 99 },
    (_, at): Event => ({
      id: `${at}`,
      problem: `${at}`,
      event: "began",
      severity: "warning",
      beganAtMs: 0,
      code: "run-failed",
      kind: "job",
      name: `备份${at}`,
      cause,
    }),
  );
  const outputs = new Map(events.slice(0, 5).map(({ id }) => [id, "x\n".repeat(1_000)]));
  const channel = new Channel(async () => null, FORMATS[format], { name: "live", address: "" });
  return FORMATS[format].body(channel.messagesOf(events, outputs, 0)[0]);
}

test.each([
  ["hooks.slack.com/services/T1/B1/a", "slack"],
  ["hooks.slack.com/triggers/T1/1/a", "json"],
  ["discord.com/api/webhooks/1/a", "discord"],
  ["prod-1.westeurope.logic.azure.com:443/workflows/1", "teams"],
  ["a.1.environment.api.powerplatform.com/powerautomate", "teams"],
  ["chat.googleapis.com/v1/spaces/a/messages?key=b", "google-chat"],
  ["ntfy.sh/topic", "ntfy"],
  ["ntfy.sh/topic?tpl=yes", "json"],
  ["chat.example/discord.com/", "json"],
] as const)("the URL %s selects the format %s", (url, name) => {
  expect(formatOf(new URL(`https://${url}`))).toBe(FORMATS[name]);
});

test("Discord gets at most 2,000 characters without mentions, at its own endpoint", () => {
  const { content, ...rest } = JSON.parse(largestBody("discord", "No disk. ".repeat(150)));
  expect(content).toMatch(/^Cluster `live`\nProblem with .*No disk.*more began or ended/s);
  expect(content.length).toBeLessThanOrEqual(2_000);
  expect(rest).toEqual({ allowed_mentions: { parse: [] }, flags: 4 });
  const url = new URL("https://chat.example/1/a/slack?thread_id=2");
  FORMATS.discord.adjustUrl?.(url);
  expect(url.href).toBe("https://chat.example/1/a?thread_id=2&wait=true");
});

test("Teams gets an Adaptive Card of less than 28 KB", () => {
  const { type, attachments } = JSON.parse(largestBody("teams", "No disk."));
  expect([type, attachments[0].content.type]).toEqual(["message", "AdaptiveCard"]);
  expect(Buffer.byteLength(JSON.stringify(attachments))).toBeLessThan(28_000);
});

test("Google Chat gets no unknown field, and ntfy gets at most 4,096 bytes of text", () => {
  expect(Object.keys(JSON.parse(largestBody("google-chat")))).toEqual(["text"]);
  expect(largestBody("ntfy")).toMatch(/^Cluster/);
  expect(Buffer.byteLength(largestBody("ntfy"))).toBeLessThanOrEqual(4_096);
});

/** Returns the body of a message whose name and advice need code spans. */
function smallBody(format: FormatName): string {
  const event: Event = {
    id: "1",
    problem: "1",
    event: "began",
    severity: "warning",
    beganAtMs: 0,
    code: "no-owner",
    kind: "lock",
    name: "R&D",
    cause: "It printed `a` &lt; b.",
    advice: "Run holdfast partitions forget app/tenants",
  };
  const channel = new Channel(async () => null, FORMATS[format], { name: "live", address: "" });
  return FORMATS[format].body(channel.messagesOf([event], new Map([["1", "out"]]), 0)[0]);
}

test("Slack gets an escaped ampersand in the text, and otherwise the JSON message", () => {
  const [slack, json] = [JSON.parse(smallBody("slack")), JSON.parse(smallBody("json"))];
  expect(slack.text).toMatch(/`R&amp;D`.*&amp;lt/);
  expect({ ...slack, text: json.text }).toEqual(json);
});

test("Teams and ntfy, which would show backticks, get none", () => {
  const card = JSON.stringify(JSON.parse(smallBody("teams")).attachments);
  for (const text of [card, smallBody("ntfy")]) {
    expect(text).toContain("Run holdfast partitions forget app/tenants");
    expect(text).not.toContain("`");
  }
  expect(smallBody("ntfy")).toContain("b.\nout\nRun");
});
