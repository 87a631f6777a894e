package holdfast.spring;

import static holdfast.client.WriteOption.expireAfter;
import static holdfast.client.WriteOption.heldBy;

import holdfast.client.Held;
import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import holdfast.client.KeyValue;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * Implements {@code lockAtLeastFor} with an expiring key beside the lock. The key contains a time
 * on the cluster's monotonic clock, because the expiry alone is too late: a TTL is at least a
 * second, and every leader change restarts it. In a full state, a {@link MinimumLock} of the same
 * name replaces the key.
 */
final class MinimumHold {
  private static final long MIN_TTL_MS = 1000;

  private final Holdfast client;
  private final Held held;
  private final String key;
  private boolean isWritten;
  private Optional<MinimumLock> substitute = Optional.empty();

  MinimumHold(Holdfast client, Held held) {
    this.client = client;
    this.held = held;
    this.key = held.name() + ".locked-until";
  }

  /** Starts the time, unless the time of an earlier run has not passed yet. */
  boolean tryStart(Duration time) {
    if (MinimumLock.isHeld(client, key)) {
      return false;
    }
    Optional<KeyValue> earlier = client.kv().get(key);
    if (earlier.isEmpty() && time.toMillis() <= 0) {
      return true;
    }
    long nowMs = clusterTimeAfter(held.token());
    if (earlier.isPresent() && nowMs < Long.parseLong(earlier.get().value())) {
      return false;
    }
    if (time.toMillis() > 0) {
      keep(time, () -> write(nowMs + time.toMillis(), time));
    }
    return true;
  }

  /** Replaces the time with one that starts now. */
  void restart(Duration time) {
    substitute.ifPresent(MinimumLock::release);
    if (time.toMillis() > 0) {
      // The cluster time advances only with a write.
      keep(
          time, () -> write(clusterTimeAfter(write(Long.MAX_VALUE, time)) + time.toMillis(), time));
    } else {
      deleteOwnKey();
    }
  }

  private void keep(Duration time, Runnable writeKey) {
    try {
      writeKey.run();
    } catch (HoldfastException e) {
      if (!e.code().equals("STATE_FULL")) {
        throw e;
      }
      substitute = client.lock(key).tryAcquire().map(lock -> MinimumLock.keep(lock, time));
      deleteOwnKey();
    }
  }

  private void deleteOwnKey() {
    if (isWritten) {
      client.kv().delete(key, heldBy(held));
    }
  }

  private long write(long untilMs, Duration time) {
    isWritten = true;
    Duration ttl = Duration.ofMillis(Math.max(time.toMillis(), MIN_TTL_MS));
    return client.kv().put(key, Long.toString(untilMs), expireAfter(ttl), heldBy(held));
  }

  private long clusterTimeAfter(long revision) {
    while (true) {
      Map<String, Object> status = client.call("cluster.status", Map.of());
      if ((Long) status.get("revision") >= revision) {
        return (Long) status.get("clusterTimeMs");
      }
      // The status is a node's local view. A read waits until that node has caught up.
      client.kv().get(key);
    }
  }
}
