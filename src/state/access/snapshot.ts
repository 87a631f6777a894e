/** Writes users, roles and tokens to a snapshot, and loads them from a snapshot. */

import type { Reader, Writer } from "../../base/codec.js";
import { ITEM, readText, readWord, writeWord } from "../snapshot/format.js";
import type { Section } from "../snapshot/section.js";
import type { Access, ApiToken, User } from "./access.js";
import { ACCESS_MODES } from "./declarations.js";
import type { Revocation } from "./revocations.js";
import { type Permission, Role } from "./role.js";

interface AccessHead extends Pick<Access, "mode" | "enforcedMs" | "revision" | "nextId"> {
  readonly revocations: readonly Revocation[];
}

function writeAccess(into: Writer, head: AccessHead): void {
  const { mode, enforcedMs, revision, nextId, revocations } = head;
  writeWord(into, ACCESS_MODES, mode);
  into.count(enforcedMs);
  into.count(revision);
  into.count(nextId);
  into.count(revocations.length);
  for (const { user, isAsking, endMs, from, afterKey } of revocations) {
    into.count(user);
    into.boolean(isAsking);
    into.count(endMs);
    into.string(from);
    into.string(afterKey);
  }
}

function writeRole(into: Writer, { id, name, permissions }: Role): void {
  into.count(id);
  into.string(name);
  into.count(permissions.length);
  for (const { from, to, verbs } of permissions) {
    into.string(from);
    into.boolean(to !== null);
    if (to !== null) into.string(to);
    into.count(verbs);
  }
}

function writeUser(into: Writer, user: User): void {
  into.count(user.id);
  into.string(user.name);
  into.string(user.password);
  into.count(user.passwordId);
  into.count(user.roleIds.length);
  for (const id of user.roleIds) into.count(id);
}

function writeToken(into: Writer, token: ApiToken): void {
  into.count(token.id);
  into.string(token.hash);
  into.count(token.user);
  into.string(token.label);
  into.count(token.passwordId);
  into.count(token.ttlMs);
  into.count(token.endsMs);
}

function readRevocations(from: Reader): Revocation[] {
  const size = from.items("revocations", 1_000_000, 5);
  const revocations: Revocation[] = [];
  for (let i = 0; i < size; i++) {
    const user = from.count("user");
    const isAsking = from.boolean("isAsking");
    const endMs = from.count("endMs");
    const lease = readText(from, "from");
    revocations.push({ user, isAsking, endMs, from: lease, afterKey: readText(from, "afterKey") });
  }
  return revocations;
}

function readRole(from: Reader): Role {
  const id = from.count("id");
  const name = readText(from, "name");
  const size = from.items("permissions", 100_000, 3);
  const permissions: Permission[] = [];
  for (let i = 0; i < size; i++) {
    const start = readText(from, "from");
    const to = from.boolean("to") ? readText(from, "to") : null;
    permissions.push({ from: start, to, verbs: from.count("verbs") });
  }
  return new Role(id, name, permissions);
}

function readUser(from: Reader): User {
  const id = from.count("id");
  const name = readText(from, "name");
  const password = readText(from, "password");
  const passwordId = from.count("passwordId");
  const size = from.items("roles", 100_000, 1);
  const roleIds: number[] = [];
  for (let i = 0; i < size; i++) roleIds.push(from.count("role"));
  return { id, name, password, passwordId, roleIds };
}

function readToken(from: Reader): ApiToken {
  return {
    id: from.count("id"),
    hash: readText(from, "hash"),
    user: from.count("user"),
    label: readText(from, "label"),
    passwordId: from.count("passwordId"),
    ttlMs: from.count("ttlMs"),
    endsMs: from.count("endsMs"),
  };
}

export const ACCESS_CONTROL: Section = {
  parts: ({ access }, out) => {
    const { mode, enforcedMs, revision, nextId, revocations } = access;
    const head: AccessHead = { mode, enforcedMs, revision, nextId, revocations: revocations.all() };
    return [
      out.one(revision > 1, ITEM.access, into => writeAccess(into, head)),
      out.all(access.roles, ITEM.role, writeRole),
      out.all(access.users, ITEM.user, writeUser),
      out.all(access.tokens, ITEM.apiToken, writeToken),
    ];
  },
  load: ({ access }) => ({
    [ITEM.access]: from => {
      access.mode = readWord(from, ACCESS_MODES, "mode");
      access.enforcedMs = from.count("enforcedMs");
      access.revision = from.count("revision");
      access.nextId = from.count("nextId");
      for (const revocation of readRevocations(from)) access.revocations.put(revocation);
    },
    [ITEM.role]: from => access.putRole(readRole(from)),
    [ITEM.user]: from => access.putUser(readUser(from)),
    [ITEM.apiToken]: from => {
      const token = readToken(from);
      if (access.user(token.user) === undefined) throw from.error("token", "belongs to no user");
      access.putToken(token);
    },
  }),
};
