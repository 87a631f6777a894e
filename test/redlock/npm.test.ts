/**
 * The contract for npm's `redlock` itself, which shows that the contract is redlock's own. Over a
 * mock of Redis and over a real one, which shows that the mock behaves alike.
 */
import Redlock, { ExecutionError, ResourceLockedError } from "redlock";
import { describeContract, type Subject } from "./contract.js";
import { mockRedis, type RedisUnderTest, realRedis } from "./redis.js";

async function npmOver(starting: Promise<RedisUnderTest>): Promise<Subject> {
  const redis = await starting;
  const thief = redis.client();
  return {
    make: settings => new Redlock([redis.client()], settings),
    makeBare: () => new Redlock([]),
    ExecutionError,
    ResourceLockedError,
    steal: async resource => {
      await thief.set(resource, "stolen", "PX", 60_000);
    },
    close: () => redis.stop(),
  };
}

describeContract("npm's redlock over a mock of Redis", () => npmOver(mockRedis()));

describeContract("npm's redlock over Redis", () => npmOver(realRedis()));
