package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The JDK locks that the threads of one client hold, and how often each thread has locked them.
 *
 * <p>Only {@code unlock} removes an entry. A thread that has left its lock to expire looks exactly
 * like a thread that has overrun the time limit, and a nested call of the second kind must not get
 * a new token, with which its stale write would pass the fence.
 */
final class ThreadHolds {
  /** This many entries suggest a program that does not unlock. */
  static final int MANY_ENTRIES = 10_000;

  private static final String REMEDY =
      "always call unlock(), even after a loss; to leave a lock to expire, use tryAcquire()"
          + " instead of asJdkLock()";

  private record Owner(Fields lock, Thread thread) {}

  /** Only the owner's thread changes an entry. */
  private static final class Entry {
    final Grant grant;
    long count = 1;

    Entry(Grant grant) {
      this.grant = grant;
    }
  }

  private final Map<Owner, Entry> entries = new ConcurrentHashMap<>();
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  private static Owner owner(Fields lock) {
    return new Owner(lock, Thread.currentThread());
  }

  /** Returns the current thread's grant, which may be lost, or null. */
  Grant grantOf(Fields lock) {
    Entry entry = entries.get(owner(lock));
    return entry == null ? null : entry.grant;
  }

  /**
   * Returns false if the thread must acquire the lock. Throws after a loss, because callers
   * re-enter a lock to find out whether they still hold it.
   */
  boolean reenter(Fields lock) {
    Entry entry = entries.get(owner(lock));
    if (entry == null) {
      return false;
    }
    Loss loss = entry.grant.state.look();
    if (loss != null) {
      String message = loss.message() + ". This thread has not unlocked that grant; " + REMEDY;
      throw new LockLostException(new Loss(loss.reason(), message, loss.by(), loss.why()), null);
    }
    entry.count++;
    return true;
  }

  void enter(Fields lock, Grant grant) {
    entries.put(owner(lock), new Entry(grant));
    if (entries.size() >= MANY_ENTRIES && hasWarned.compareAndSet(false, true)) {
      Threads.LOG.log(
          WARNING,
          MANY_ENTRIES
              + " JDK locks, such as "
              + grant.name()
              + ", have not been unlocked, and each of them occupies memory; "
              + REMEDY);
    }
  }

  /** Counts an unlock, and returns whether it was the last unlock of its grant. */
  boolean leave(Fields lock) {
    Owner owner = owner(lock);
    Entry entry = entries.get(owner);
    return entry != null && --entry.count == 0 && entries.remove(owner, entry);
  }

  /**
   * Rejects an unlimited wait that could never end. That is the case only behind the thread's own
   * JDK lock without a time limit, because any thread may close a {@link Held}.
   */
  void checkUnlimitedWait(Fields lock) {
    if (entries.isEmpty() || lock.has("permits")) {
      return;
    }
    Fields write = lock.with("mode", null);
    boolean wantsToRead = lock.has("mode");
    boolean writes = isHeldForGood(write);
    if (writes || (!wantsToRead && isHeldForGood(write.with("mode", "shared")))) {
      String remedy =
          !writes
              ? "unlock the read lock first, because a reader cannot upgrade"
              : wantsToRead
                  ? "read under the write lock, or unlock it first"
                  : "use asJdkLock() for the inner call too, because only that form is reentrant";
      throw new IllegalStateException(
          "this thread has locked "
              + lock.text("name")
              + ", and would wait forever for itself; "
              + remedy);
    }
  }

  private boolean isHeldForGood(Fields lock) {
    Grant grant = grantOf(lock);
    return grant != null
        && grant.state.order() == null
        && !grant.state.isEnding()
        && grant.state.limits.first().endMs() >= Clock.NEVER;
  }
}
