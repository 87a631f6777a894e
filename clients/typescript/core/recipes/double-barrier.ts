/**
 * A double barrier lets `count` members begin a round together and finish it together. The same
 * barrier can be used for any number of rounds. It uses these keys:
 *
 * - `<name>/members/<number>` exists for each member that has entered, and is tied to the member's
 *   session.
 * - `<name>/round` exists during a round. The members that entered before this key was created take
 *   part in the round.
 *
 * A round begins when enough members have entered. The round is over when all its members have left
 * or died. The first client to notice the end of the round deletes the round's key. Members that
 * enter during a round wait for the next round.
 */
import { checkOptions, SIGNAL_OPTION } from "../arguments.js";
import { HoldfastError, LockLostError } from "../errors.js";
import type { LiveMap } from "../kv/kv-types.js";
import type { CallOptions, Client } from "../types.js";

type Wait = Pick<CallOptions, "signal">;

export interface DoubleBarrier {
  /**
   * Resolves when `count` members have entered. Rejects with `LockLostError` if the session is
   * lost.
   */
  enter(options?: Wait): Promise<Round>;
}

export interface Round {
  /** Resolves when all members of the round have left or died. */
  leave(options?: Wait): Promise<void>;
}

const MEMBERS = "members/";
const ROUND = "round";

function lostMember(key: string): LockLostError {
  const cause = "the session was lost while waiting to enter the double barrier";
  return new LockLostError("expired", { message: cause, details: { key, cause } });
}

export function doubleBarrier(hf: Client, name: string, count: number): DoubleBarrier {
  const roundKey = `${name}/${ROUND}`;

  /** Returns the revision at which the current round began, or 0 if no round is in progress. */
  const roundOf = (map: LiveMap): number => map.entry(ROUND)?.createRevision ?? 0;
  const membersBefore = (map: LiveMap, revision: number): number => {
    let members = 0;
    for (const [key, { createRevision }] of map)
      if (key.startsWith(MEMBERS) && createRevision < revision) members++;
    return members;
  };

  /**
   * Begins a round only if the member's key `own` still exists, so that a member whose lease
   * expired cannot begin a round.
   */
  const beginRound = async (own: string, options: Wait): Promise<void> => {
    await hf.kv.txn(
      {
        compare: [
          { key: own, target: "version", op: ">", to: 0 },
          { key: roundKey, target: "version", op: "=", to: 0 },
        ],
        success: [{ put: { key: roundKey, value: "" } }],
      },
      options,
    );
  };

  const endRound = async (revision: number, options: Wait): Promise<void> => {
    try {
      await hf.kv.delete(roundKey, { ...options, ifRevision: revision });
    } catch (error) {
      // Another member has already ended the round.
      if (!(error instanceof HoldfastError && error.code === "CONDITION_FAILED")) throw error;
    }
  };

  /**
   * Deletes the member's key. Ignores the caller's signal and timeout, because a leftover key would
   * block other members.
   */
  const remove = async (own: string): Promise<void> => {
    await hf.kv.delete(own, { timeoutMs: Number.POSITIVE_INFINITY });
  };

  const roundFor = (map: LiveMap, own: string, round: number): Round => ({
    async leave(options = {}) {
      checkOptions(options, SIGNAL_OPTION);
      try {
        const haveLeft = map.until(() => membersBefore(map, round) === 0, options);
        await Promise.all([remove(own), haveLeft]);
        if (roundOf(map) === round) await endRound(round, options);
      } finally {
        map.close();
      }
    },
  });

  return {
    async enter(options = {}) {
      checkOptions(options, SIGNAL_OPTION);
      const member = `${MEMBERS}${await hf.sequence(name).next(options)}`;
      const own = `${name}/${member}`;
      let map: LiveMap | null = null;
      try {
        const { revision } = await hf.kv.put(own, "", { ...options, session: hf });
        // Do not pass `signal` to the map. The signal applies only to entering, and the map is
        // needed until the member leaves.
        map = await hf.kv.live({ prefix: `${name}/` });
        for (;;) {
          const seen = map.revision;
          const round = roundOf(map);
          if (round > revision) return roundFor(map, own, round);
          if (map.entry(member) === undefined) throw lostMember(own);
          if (round === 0 && membersBefore(map, Number.POSITIVE_INFINITY) >= count)
            await beginRound(own, options);
          else if (round > 0 && membersBefore(map, round) === 0) await endRound(round, options);
          await map.until(({ revision: now }) => now > seen, options);
        }
      } catch (error) {
        map?.close();
        // An aborted put may still take effect, so always delete the key. The put is applied before
        // this delete.
        remove(own).catch(() => {}); // If this fails, the key still expires with the session.
        throw error;
      }
    },
  };
}
