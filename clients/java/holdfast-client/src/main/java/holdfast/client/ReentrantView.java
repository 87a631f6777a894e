package holdfast.client;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;

/** Counts holds by client, lock and thread, because registries create a new view for each call. */
final class ReentrantView implements FencedLock {
  record Owner(Fields lock, Thread thread) {}

  /** Only the owner's thread uses an entry. */
  static final class Entry {
    private final Held held;
    private int count = 1;

    private Entry(Held held) {
      this.held = held;
    }
  }

  private final DistributedLock lock;
  private final Map<Owner, Entry> entries;
  private final Fields identity;

  ReentrantView(DistributedLock lock, Core core, Fields identity) {
    this.lock = lock;
    this.entries = core.reentered;
    this.identity = identity;
  }

  @Override
  public void lock() {
    if (!reenter()) {
      enter(Threads.uninterruptibly(() -> lock.handle(Clock.NEVER, false)));
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    checkInterrupt();
    if (!reenter()) {
      enter(lock.handle(Clock.NEVER, true));
    }
  }

  @Override
  public boolean tryLock() {
    return reenter() || lock.tryAcquire().map(this::enter).isPresent();
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    checkInterrupt();
    return reenter()
        || lock.tryAcquire(Duration.ofNanos(unit.toNanos(time))).map(this::enter).isPresent();
  }

  @Override
  public void unlock() {
    Entry entry = entry();
    entry.count--;
    if (entry.count == 0) {
      entries.remove(owner());
      // Spring Integration's leader unlocks before it stops its work. A release would take the
      // margin from that work, and would block for the whole margin in an outage.
      ((Grant) entry.held).leaveIfLost();
      entry.held.close();
    }
  }

  @Override
  public Held held() {
    return entry().held;
  }

  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("a distributed lock has no conditions");
  }

  private static void checkInterrupt() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  /**
   * Throws after a loss, because callers re-enter a lock to find out whether they still hold it.
   */
  private boolean reenter() {
    Entry entry = entries.get(owner());
    if (entry == null) {
      return false;
    }
    entry.held.checkHeld();
    entry.count++;
    return true;
  }

  private Held enter(Held held) {
    entries.put(owner(), new Entry(held));
    return held;
  }

  private Entry entry() {
    Entry entry = entries.get(owner());
    if (entry == null) {
      throw new IllegalMonitorStateException("this thread has not locked " + lock);
    }
    return entry;
  }

  private Owner owner() {
    return new Owner(identity, Thread.currentThread());
  }

  @Override
  public String toString() {
    return lock.toString();
  }
}
