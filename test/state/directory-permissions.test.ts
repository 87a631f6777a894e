/** A directory deletes the keys below it only while the user who put it may delete them. */
import { expect, test } from "vitest";
import {
  type AccessChange,
  type Caller,
  type Command,
  LOCAL_ADMIN,
  NOBODY,
} from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";
import { FIRST_CHANGES } from "./random/access-changes.js";

const LEASE = "1";
const REVOKE_ROLE: AccessChange = { kind: "user.revoke", user: "ana", role: "r" };
const GRANT_LEASE: Command = { kind: "lease.grant", lease: LEASE, ttlMs: 60_000 };
const REVOKE_LEASE: Command = { kind: "lease.revoke", lease: LEASE };
const PUT_DIRECTORY: Command = {
  kind: "kv.txn",
  compare: [],
  success: [{ op: "put", key: "team/", value: "", lease: LEASE, isDirectory: true }],
  failure: [],
};
const acquire = (name: string, id: string): Command => ({
  kind: "lock.acquire",
  name,
  lease: { id, ttlMs: 60_000 },
  wait: true,
});

/** Access control is on, and ana may do everything. */
class Team extends Driver {
  readonly ana: Caller;

  constructor(format = 5) {
    super();
    this.format = format;
    this.change(...FIRST_CHANGES);
    this.ana = { user: this.machine.access.users.get("ana")?.id ?? 0, credential: 0 };
  }

  as(caller: Caller, ...commands: Command[]): void {
    for (const command of commands)
      expect(this.answer({ caller, command })).not.toHaveProperty("code");
  }

  change(...changes: AccessChange[]): void {
    for (const change of changes) this.as(LOCAL_ADMIN, { kind: "access.change", change });
  }

  /** The administrator writes a key and takes a lock below the directory. */
  fill(): void {
    const put: Command = { kind: "kv.put", key: "team/config", value: "" };
    this.as(LOCAL_ADMIN, put, acquire("team/deploy", "2"));
    this.machine = restored(this.machine, 1_000);
  }

  /** How many keys are left after the directory's lease has been revoked. */
  keysAfterRevoke(): number {
    this.fill();
    this.as(LOCAL_ADMIN, REVOKE_LEASE);
    return this.machine.counters().keys;
  }
}

const LOCK_KEY = "a/00000000000000000002";

test.each<[string, Command]>([
  ["revoking the lease", REVOKE_LEASE],
  ["releasing the lock that owns the lease", { kind: "lock.release", grant: { key: LOCK_KEY } }],
  [
    "deleting that lock in a transaction",
    {
      kind: "kv.txn",
      compare: [],
      success: [{ op: "delete", span: { key: LOCK_KEY } }],
      failure: [],
    },
  ],
])("%s deletes nothing below the directory, even in the entry that revokes the role", (_, end) => {
  const team = new Team();
  team.as(team.ana, acquire("a", LEASE), PUT_DIRECTORY);
  team.fill();
  team.apply(
    { caller: LOCAL_ADMIN, command: { kind: "access.change", change: REVOKE_ROLE } },
    { caller: team.ana, command: end },
  );
  expect(team.machine.range({ span: { from: "", to: null } })).toMatchObject({
    records: [{ key: "team/config" }, { lease: "2" }],
  });
});

test.each<[string, AccessChange[], number]>([
  ["still has the permission", [], 0],
  ["was removed", [{ kind: "user.remove", user: "ana" }], 2],
  ["got the permission back", [REVOKE_ROLE, { kind: "user.grant", user: "ana", role: "r" }], 0],
  ["is no longer checked", [REVOKE_ROLE, { kind: "auth.configure", mode: "off" }], 0],
])("the directory of a user who %s", (_, changes, keysLeft) => {
  const team = new Team();
  team.as(team.ana, GRANT_LEASE, PUT_DIRECTORY);
  team.change(...changes);
  expect(team.keysAfterRevoke()).toBe(keysLeft);
});

test("the user who put the directory is checked, even if the lease has no owner", () => {
  const team = new Team();
  team.change({ kind: "auth.configure", mode: "off" });
  team.as(NOBODY, GRANT_LEASE);
  team.change({ kind: "auth.configure", mode: "on" });
  team.as(team.ana, PUT_DIRECTORY);
  team.change(REVOKE_ROLE);
  expect(team.keysAfterRevoke()).toBe(2);
});

test("an administrator's directory works on the lease of a user without permission", () => {
  const team = new Team();
  team.as(team.ana, GRANT_LEASE);
  team.as(LOCAL_ADMIN, PUT_DIRECTORY);
  team.change(REVOKE_ROLE);
  expect(team.keysAfterRevoke()).toBe(0);
});

test.each([
  [4, 0],
  [5, 2],
])("a directory from format 4 whose lease ends in format %i leaves %i keys", (format, keysLeft) => {
  const team = new Team(4);
  team.as(team.ana, GRANT_LEASE, PUT_DIRECTORY);
  team.change(REVOKE_ROLE);
  team.format = format;
  expect(team.keysAfterRevoke()).toBe(keysLeft);
});

test("a private lease that a removed waiter leaves unused ends in the same entry", () => {
  const team = new Team();
  team.as(LOCAL_ADMIN, acquire("a", "a1"));
  team.as(team.ana, acquire("a", LEASE));
  team.as(LOCAL_ADMIN, PUT_DIRECTORY, {
    kind: "kv.put",
    key: "team/k",
    value: "",
    lease: { id: "3", ttlMs: 60_000 },
  });
  team.apply(
    { caller: LOCAL_ADMIN, command: { kind: "access.change", change: REVOKE_ROLE } },
    { caller: LOCAL_ADMIN, command: { kind: "lease.revoke", lease: "a1" } },
  );
  // A snapshot taken now could not record that the lease still has to end.
  expect(team.machine.counters()).toMatchObject({ keys: 0, leases: 0 });
});
