package holdfast.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;

/**
 * The changes of keys, or of an election's leader, in order. A watch continues through outages of
 * any length. It occupies a connection and a thread until it is closed or fails.
 *
 * <p>A watch holds at most two revisions in memory, and the cluster keeps the rest in its history.
 * A slow reader therefore delays nothing else, but can fall behind that history.
 *
 * @param <T> the type of a change
 */
public final class Watch<T> implements AutoCloseable {
  private final Core core;
  private final Subscription subscription;

  /** A monitor would pin the carrier of a waiting virtual thread before JDK 24. */
  private final ReentrantLock lock = new ReentrantLock();

  private final Condition changed = lock.newCondition();
  private final Deque<T> unread = new ArrayDeque<>();
  private HoldfastException failure;

  private Watch(Core core, Subscription subscription) {
    this.core = core;
    this.subscription = subscription;
  }

  /** Returns when a node has accepted the stream. {@code decode} converts one event. */
  static <T> Watch<T> start(
      Core core, Subscription subscription, Function<Fields, List<T>> decode) {
    var watch = new Watch<T>(core, subscription);
    core.watches.add(watch);
    try {
      subscription.start();
      core.threads.run(() -> watch.receive(decode));
    } catch (RuntimeException | Error e) {
      watch.close();
      throw e;
    }
    return watch;
  }

  /**
   * Waits for the next change. After an interrupt, the watch remains usable and has lost nothing.
   *
   * @throws HoldfastException with the code {@code HISTORY_GONE} if changes of keys were missed,
   *     {@code CLOSED} if the watch or its client is closed, or another permanent error such as
   *     {@code PERMISSION_DENIED}. Every later call throws the same error.
   */
  public T next() throws InterruptedException {
    return poll(Duration.ofMillis(Clock.NEVER)).orElseThrow();
  }

  /** Like {@link #next}, but returns an empty result if no change arrives in time. */
  public Optional<T> poll(Duration wait) throws InterruptedException {
    long leftNanos = MILLISECONDS.toNanos(Clock.millis("the wait", wait));
    lock.lockInterruptibly();
    try {
      while (unread.isEmpty()) {
        if (failure != null) {
          throw failure;
        }
        if (leftNanos <= 0) {
          return Optional.empty();
        }
        leftNanos = changed.awaitNanos(leftNanos);
      }
      changed.signalAll();
      return Optional.of(unread.remove());
    } finally {
      lock.unlock();
    }
  }

  /** Stops the watch, and discards its unread changes. Any thread may call this method. */
  @Override
  public void close() {
    lock.lock();
    try {
      unread.clear();
      fail(subscription.closed());
    } finally {
      lock.unlock();
    }
  }

  private void receive(Function<Fields, List<T>> decode) {
    try {
      while (true) {
        handOver(decode.apply(subscription.next()));
      }
    } catch (HoldfastException e) {
      fail(e);
    } catch (InterruptedException | RuntimeException | Error e) {
      // The reader would otherwise wait forever, for example after an OutOfMemoryError.
      fail(subscription.error("INTERNAL", "the watch has failed: " + e, e));
    }
  }

  /** Waits for the reader. The connection is not read meanwhile, so the node pauses the stream. */
  private void handOver(List<T> changes) throws InterruptedException {
    lock.lock();
    try {
      while (!unread.isEmpty()) {
        changed.await();
      }
      if (failure != null) {
        throw failure;
      }
      unread.addAll(changes);
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  private void fail(HoldfastException cause) {
    lock.lock();
    try {
      failure = failure == null ? cause : failure;
      changed.signalAll();
    } finally {
      lock.unlock();
    }
    subscription.close();
    core.watches.remove(this);
  }
}
