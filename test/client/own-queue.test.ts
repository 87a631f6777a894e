/** Programs implement `Queue` in their tests. The build checks that such fakes still compile. */
import type { Client, ItemsOptions, Queue } from "holdfast-client";
import { expectTypeOf, test } from "vitest";

test("a program's own queue need not handle the newer selections", () => {
  type Purged = Parameters<Queue["purge"]>[0];
  expectTypeOf<Purged>().toEqualTypeOf<readonly number[] | "dead" | "all">();
  expectTypeOf<ItemsOptions["state"]>().toEqualTypeOf<"dead" | undefined>();
  const asClientQueue = (queue: Queue<string>): ReturnType<Client["queue"]> => queue;
  expectTypeOf(asClientQueue).toBeFunction();
});
