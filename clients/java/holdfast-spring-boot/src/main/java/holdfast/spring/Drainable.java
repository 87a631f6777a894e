package holdfast.spring;

import java.time.Duration;

/** A bean whose work must stop at shutdown. This type hides ShedLock, which may be absent. */
abstract class Drainable {
  /** Waits for the work, and tells it to stop after the given time. */
  abstract void drain(Duration time);
}
