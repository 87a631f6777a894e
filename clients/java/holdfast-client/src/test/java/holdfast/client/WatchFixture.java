package holdfast.client;

import holdfast.client.HoldfastException.Outcome;

/** Reads watches with a time limit. */
abstract class WatchFixture extends ClientFixture {
  static <T> T next(Watch<T> watch) throws InterruptedException {
    return watch.poll(PATIENCE).orElseThrow();
  }

  /** Returns the next value of a key, or "deleted". */
  static String nextValue(Watch<KeyChange> watch) throws InterruptedException {
    return next(watch).current().map(KeyValue::value).orElse("deleted");
  }

  /** Returns the next leader's value, or "nobody". */
  static String nextLeader(Watch<Election.Change> watch) throws InterruptedException {
    return next(watch).leader().map(Election.Leader::value).orElse("nobody");
  }

  static void assertFailsWith(String code, Watch<?> watch) {
    assertFails(code, Outcome.NOT_APPLIED, () -> next(watch));
  }
}
