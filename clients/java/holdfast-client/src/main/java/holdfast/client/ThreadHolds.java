package holdfast.client;

import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;

/** The JDK locks that the threads of one client hold, and how often each thread has locked them. */
final class ThreadHolds {
  /**
   * A thread may still unlock after a time limit, and should then learn of the loss. However, some
   * programs leave every lock to expire, so the client remembers only this many expired locks.
   */
  static final int MAX_EXPIRED = 1000;

  private record Owner(Fields lock, Thread thread) {}

  private record Expired(Owner owner, Entry entry) {}

  /** Only the owner's thread changes an entry. */
  private static final class Entry {
    final Grant grant;
    long count = 1;

    /** An expired entry of the same owner, whose unlocks may follow those of this entry. */
    Entry outer;

    Entry(Grant grant) {
      this.grant = grant;
    }
  }

  private final Map<Owner, Entry> entries = new ConcurrentHashMap<>();
  private final Queue<Expired> expired = new ConcurrentLinkedQueue<>();
  private final AtomicInteger expiredCount = new AtomicInteger();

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
    if (entry == null || entry.grant.expiry.isDone()) {
      return false;
    }
    Loss loss = entry.grant.state.look();
    if (loss != null) {
      String message =
          loss.message() + ", and call unlock() before this thread locks again, even after a loss";
      throw new LockLostException(new Loss(loss.reason(), message, loss.by(), loss.why()), null);
    }
    entry.count++;
    return true;
  }

  void enter(Fields lock, Grant grant) {
    Owner owner = owner(lock);
    var entry = new Entry(grant);
    Entry outer = entries.get(owner);
    if (outer != null && outer.outer != null) {
      // A thread that never unlocks must not build a chain.
      outer.count += outer.outer.count;
      outer.outer.grant.state.endWork();
      outer.outer = null;
    }
    entry.outer = outer;
    put(owner, entry);
  }

  /** Counts an unlock, and returns whether it was the last unlock of its grant. */
  boolean leave(Fields lock) {
    Owner owner = owner(lock);
    Entry entry = entries.get(owner);
    if (entry == null || --entry.count > 0) {
      return false;
    }
    if (entry.outer == null) {
      entries.remove(owner);
    } else {
      put(owner, entry.outer);
    }
    return true;
  }

  private void put(Owner owner, Entry entry) {
    entries.put(owner, entry);
    var unused = entry.grant.expiry.thenRun(() -> remember(new Expired(owner, entry)));
  }

  private void remember(Expired latest) {
    expired.add(latest);
    if (expiredCount.incrementAndGet() > MAX_EXPIRED) {
      expiredCount.decrementAndGet();
      Expired oldest = expired.remove();
      if (entries.remove(oldest.owner, oldest.entry)) {
        oldest.entry.grant.state.endWork();
      }
    }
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
