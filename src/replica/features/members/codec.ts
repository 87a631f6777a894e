/**
 * Encodes the membership changes and leadership transfers that a follower forwards to the leader,
 * and the leader's replies. Strings are byte strings. The decoders throw only `DecodeError`.
 */
import { isErrorCode } from "holdfast-protocol";
import type { Reader, Writer } from "../../../base/codec.js";
import { isCount } from "../../../base/ids.js";
import { SHARED_LIMITS } from "../../../base/limits.js";
import type { Failure } from "../../coordinator/index.js";
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";
import type { MemberReply, MemberRequest, MemberView } from "./request.js";

/** The limit for member ids, names and URLs. The API accepts nothing longer. */
const MAX_TEXT_BYTES = 1024;
const MAX_URLS = 64;
const MAX_MESSAGE_BYTES = 64 * 1024;
const MAX_DETAILS = 16;

/** A kind is encoded as its index in this list, so the order must not change. */
const KINDS = [
  "add",
  "promote",
  "remove",
  "transfer",
  "update",
  "add-as",
  "add-standby",
  "standby",
] as const;
const ROLES = ["voter", "learner", "leaving", "standby"] as const;

function kindOf(request: MemberRequest): (typeof KINDS)[number] {
  if (request.kind !== "add") return request.kind;
  if (request.standby === true) return "add-standby";
  return request.name === "" || request.becomesVoter === true ? "add-as" : "add";
}

function writeRequest(to: Writer, request: MemberRequest): void {
  const kind = kindOf(request);
  to.u8(KINDS.indexOf(kind));
  switch (request.kind) {
    case "add":
      to.string(request.name);
      writeTexts(to, request.peerUrls);
      if (kind === "add-as") to.boolean(request.becomesVoter === true);
      break;
    case "promote":
      to.string(request.member);
      writeOptional(to, request.replacing);
      break;
    case "remove":
    case "standby":
      to.string(request.member);
      break;
    case "transfer":
      writeOptional(to, request.to);
      break;
    case "update":
      to.string(request.member);
      writeTexts(to, request.peerUrls);
      break;
  }
}

function readRequest(from: Reader): MemberRequest {
  const request = readParts(from);
  from.end("members request");
  return request;
}

function readParts(from: Reader): MemberRequest {
  const kind = KINDS[from.u8("members.kind")];
  switch (kind) {
    case "add": {
      const name = from.string("members.name", MAX_TEXT_BYTES);
      return { kind, name, peerUrls: readTexts(from, "members.peerUrls") };
    }
    case "add-as": {
      const name = from.string("members.name", MAX_TEXT_BYTES);
      const peerUrls = readTexts(from, "members.peerUrls");
      const wish = from.boolean("members.becomesVoter") ? { becomesVoter: true as const } : {};
      return { kind: "add", name, peerUrls, ...wish };
    }
    case "add-standby": {
      const name = from.string("members.name", MAX_TEXT_BYTES);
      return { kind: "add", name, peerUrls: readTexts(from, "members.peerUrls"), standby: true };
    }
    case "promote": {
      const member = from.string("members.member", MAX_TEXT_BYTES);
      return { kind, member, replacing: readOptional(from, "members.replacing") };
    }
    case "remove":
    case "standby":
      return { kind, member: from.string("members.member", MAX_TEXT_BYTES) };
    case "transfer":
      return { kind, to: readOptional(from, "members.to") };
    case "update": {
      const member = from.string("members.member", MAX_TEXT_BYTES);
      return { kind, member, peerUrls: readTexts(from, "members.peerUrls") };
    }
    default:
      throw from.error("members.kind", "is unknown here");
  }
}

function writeReply(to: Writer, reply: MemberReply): void {
  to.boolean(reply.ok);
  if (reply.ok) {
    to.string(reply.member);
    writeMembers(to, reply.members);
  } else {
    writeFailure(to, reply.failure);
  }
}

function readReply(from: Reader): MemberReply {
  const reply: MemberReply = from.boolean("members.ok")
    ? { ok: true, member: from.string("members.member", 16), members: readMembers(from) }
    : { ok: false, failure: readFailure(from) };
  from.end("members reply");
  return reply;
}

export function writeMembers(to: Writer, members: readonly MemberView[]): void {
  to.count(members.length);
  for (const member of members) writeMember(to, member);
}

function writeMember(to: Writer, member: MemberView): void {
  to.string(member.id);
  to.string(member.name);
  to.u8(ROLES.indexOf(member.standby === true ? "standby" : member.role));
  writeTexts(to, member.peerUrls);
  writeTexts(to, member.clientUrls);
}

export function readMembers(from: Reader): MemberView[] {
  const length = from.items("members", SHARED_LIMITS.maxMembers * 2);
  const members: MemberView[] = [];
  for (let at = 0; at < length; at++) {
    const id = from.string("member.id", 16);
    const name = from.string("member.name", MAX_TEXT_BYTES);
    const role = ROLES[from.u8("member.role")];
    if (role === undefined) throw from.error("member.role", "is unknown here");
    const peerUrls = readTexts(from, "member.peerUrls");
    const clientUrls = readTexts(from, "member.clientUrls");
    const place = role === "standby" ? ({ role: "learner", standby: true } as const) : { role };
    members.push({ id, name, ...place, peerUrls, clientUrls });
  }
  return members;
}

/** The details of these failures contain only strings and numbers. */
function writeFailure(to: Writer, { code, message, details = {} }: Failure): void {
  to.string(code);
  to.string(message);
  const plain = Object.entries(details).filter(([, value]) => isPlain(value));
  to.count(plain.length);
  for (const [name, value] of plain) {
    to.string(name);
    to.boolean(typeof value === "string");
    if (typeof value === "string") to.string(value);
    else to.count(value as number);
  }
}

const isPlain = (value: unknown): boolean => typeof value === "string" || isCount(value);

function readFailure(from: Reader): Failure {
  const code = from.string("failure.code", MAX_TEXT_BYTES);
  if (!isErrorCode(code)) throw from.error("failure.code", "is unknown here");
  const message = from.string("failure.message", MAX_MESSAGE_BYTES);
  const details: Record<string, string | number> = {};
  const length = from.items("failure.details", MAX_DETAILS);
  for (let at = 0; at < length; at++) {
    const name = from.string("detail.name", MAX_TEXT_BYTES);
    const isText = from.boolean("detail.value");
    details[name] = isText ? from.string("detail.value", MAX_MESSAGE_BYTES) : from.count("detail");
  }
  return length === 0 ? { code, message } : { code, message, details };
}

function writeTexts(to: Writer, texts: readonly string[]): void {
  to.count(texts.length);
  for (const text of texts) to.string(text);
}

function readTexts(from: Reader, what: string): string[] {
  const length = from.items(what, MAX_URLS);
  const texts: string[] = [];
  for (let at = 0; at < length; at++) texts.push(from.string(what, MAX_TEXT_BYTES));
  return texts;
}

function writeOptional(to: Writer, text: string | null): void {
  to.boolean(text !== null);
  if (text !== null) to.string(text);
}

function readOptional(from: Reader, what: string): string | null {
  return from.boolean(what) ? from.string(what, MAX_TEXT_BYTES) : null;
}

export const MEMBERS: Method<MemberRequest, MemberReply> = {
  code: RPC.members,
  isUrgent: false,
  writeRequest,
  readRequest,
  writeReply,
  readReply,
};
