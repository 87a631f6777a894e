package holdfast.spring;

import holdfast.client.FencedLock;
import holdfast.client.Holdfast;
import java.util.Objects;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Reentrant locks for Spring Integration. The name of a lock is the prefix followed by the key's
 * {@code toString()}. A loss does not interrupt the holder; see {@link FencedLock}.
 */
@SuppressWarnings("rawtypes") // Only version 7 is generic, and a type argument would break 6.
public final class HoldfastLockRegistry implements LockRegistry {
  private final Holdfast client;
  private final String prefix;

  /** Creates a registry without a prefix. */
  public HoldfastLockRegistry(Holdfast client) {
    this(client, "");
  }

  /** Creates a registry whose lock names start with a prefix, such as {@code "billing/"}. */
  public HoldfastLockRegistry(Holdfast client, String prefix) {
    this.client = Objects.requireNonNull(client);
    this.prefix = Objects.requireNonNull(prefix);
  }

  @Override
  public FencedLock obtain(Object key) {
    return client.lock(prefix + Objects.requireNonNull(key)).asJdkLock();
  }
}
