package holdfast.client;

import java.util.concurrent.locks.Lock;

/**
 * A distributed lock as a reentrant JDK {@link Lock}, without conditions.
 *
 * <p>After a loss, locking it again on the same thread throws {@link LockLostException}, and so
 * does the last {@link #unlock}, which still frees the thread to acquire the lock again. Except at
 * a time limit, a lost lock is not released, but passes on when its margin is over. To leave a lock
 * to expire, use {@link DistributedLock#tryAcquire()} instead.
 *
 * <p>A thread cannot hold both sides of a shared lock. An unlimited wait for the other side throws
 * {@link IllegalStateException}, unless the held side has a time limit.
 */
public interface FencedLock extends Lock {
  /**
   * Returns the current thread's grant, for its token and its loss. Do not close the grant.
   *
   * @throws IllegalMonitorStateException if the current thread has not locked this lock
   */
  Held held();
}
