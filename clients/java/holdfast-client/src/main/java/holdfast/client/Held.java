package holdfast.client;

import java.time.Duration;

/** A lock that the caller holds. Any thread may use or close it. */
public interface Held extends Hold, AutoCloseable {
  /** Returns the name of the lock. */
  String name();

  /** Returns the key that identifies this grant in the cluster. */
  String key();

  /**
   * Publishes a note for operators, which {@code holdfast who} shows. A leader's worker takes a
   * note after the term's first 2 s as evidence that it is {@linkplain WorkerStatus healthy}.
   */
  void progress(String note);

  /**
   * Sets or replaces the limit of {@link DistributedLock#holdAtMost}, counted from now. After a
   * loss, it has no effect.
   */
  void holdAtMost(Duration limit);

  /**
   * Releases the lock, even on an interrupted thread. If the cluster is unavailable, the lock is
   * left to expire. Further calls do nothing.
   *
   * @throws LockLostException if the lock was not held until now
   */
  @Override
  void close();
}
