package holdfast.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.Security;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Finds the current addresses of one endpoint.
 *
 * <p>The JVM caches a lookup for 30 s, and a rolling update can give every node a new address in
 * less time. The JVM's cache distinguishes upper and lower case, but DNS does not (RFC 4343), so
 * each lookup spells the name differently. Some resolvers match their hosts file by case, so other
 * spellings are used only after one has returned an address of the configured spelling.
 */
final class Lookup {
  /** This many letters give 32 spellings. At one lookup a second, they outlast the cache. */
  private static final int MIN_LETTERS = 6;

  final Endpoint endpoint;

  /** The thread that sets this flag may call {@link #run}. */
  final AtomicBoolean isRunning = new AtomicBoolean();

  private final Nodes.Resolver resolver;
  private final boolean mayRespell;
  private boolean ignoresCase;

  /** The clients of one JVM start at different spellings, because they share the cache. */
  private long spelling = ThreadLocalRandom.current().nextLong();

  Lookup(Endpoint endpoint, Nodes.Resolver resolver) {
    this.endpoint = endpoint;
    this.resolver = resolver;
    String host = endpoint.host();
    this.mayRespell =
        !host.startsWith("[")
            && host.chars().filter(Character::isLetter).count() >= MIN_LETTERS
            && !cachesForever();
  }

  /** Such a JVM pins its addresses on purpose, and would also keep every spelling in memory. */
  private static boolean cachesForever() {
    String ttl = Security.getProperty("networkaddress.cache.ttl");
    return (ttl == null ? System.getProperty("sun.net.inetaddr.ttl", "") : ttl).startsWith("-");
  }

  /** Passes the addresses to {@code found}. This may block for a long time. */
  void run(Consumer<List<InetAddress>> found) throws UnknownHostException {
    List<InetAddress> addresses = resolve(ignoresCase ? nextSpelling() : endpoint.host());
    found.accept(addresses);
    if (mayRespell && !ignoresCase) {
      try {
        ignoresCase = !Collections.disjoint(addresses, resolve(nextSpelling()));
      } catch (UnknownHostException e) {
        // The configured spelling stays in use.
      }
    }
  }

  private List<InetAddress> resolve(String host) throws UnknownHostException {
    return List.of(resolver.resolve(host));
  }

  /** The first letter is always a capital, because the configured spelling has none. */
  private String nextSpelling() {
    long capitals = ++spelling << 1 | 1;
    char[] name = endpoint.host().toCharArray();
    for (int i = 0; i < name.length; i++) {
      if (Character.isLetter(name[i])) {
        name[i] = (capitals & 1) == 0 ? name[i] : Character.toUpperCase(name[i]);
        capitals >>>= 1;
      }
    }
    return new String(name);
  }
}
