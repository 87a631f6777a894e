package holdfast.client;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;

/** Counts holds by client, lock and thread, because registries create a new view for each call. */
final class ReentrantView implements FencedLock {
  private final DistributedLock lock;
  private final ThreadHolds holds;
  private final Fields identity;

  ReentrantView(DistributedLock lock, Core core, Fields identity) {
    this.lock = lock;
    this.holds = core.threadHolds;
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
    Grant grant = held();
    if (holds.leave(identity)) {
      // Spring Integration's leader unlocks before it stops its work. A release would take the
      // margin from that work, and would block for the whole margin in an outage.
      grant.leaveIfLost();
      grant.close();
    }
  }

  @Override
  public Grant held() {
    Grant grant = holds.grantOf(identity);
    if (grant == null) {
      throw new IllegalMonitorStateException("this thread has not locked " + lock);
    }
    return grant;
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

  private boolean reenter() {
    return holds.reenter(identity);
  }

  private Held enter(Held held) {
    holds.enter(identity, (Grant) held);
    return held;
  }

  @Override
  public String toString() {
    return lock.toString();
  }
}
