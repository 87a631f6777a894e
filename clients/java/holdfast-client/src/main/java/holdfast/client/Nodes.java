package holdfast.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;

/** Chooses the node for requests. All requests go to one node until that node fails. */
final class Nodes {
  /** Looks up the addresses of a host. */
  interface Resolver {
    InetAddress[] resolve(String host) throws UnknownHostException;
  }

  private static final long AVOID_MS = 5000;

  private final Settings settings;
  private final Threads threads;
  private final Resolver resolver;
  private final Set<Endpoint> resolving = ConcurrentHashMap.newKeySet();

  /** In random order, so that a fleet spreads over the nodes. Guarded by this. */
  private final List<Node> nodes = new ArrayList<>();

  private volatile Node current;
  private volatile long resolvedAtMs;
  private volatile String lookupProblem = "the endpoints' names have not been resolved yet";

  Nodes(Settings settings, Threads threads, Resolver resolver) {
    this.settings = settings;
    this.threads = threads;
    this.resolver = resolver;
    // The first request should choose among all nodes, but one slow lookup must not hold it up.
    Threads.await(resolve(), Clock.now() + 1000);
  }

  /** Throws an exception if no endpoint has an address. */
  Node current() throws UnknownHostException {
    Node node = current;
    return node == null ? chooseFirst() : node;
  }

  private synchronized Node chooseFirst() throws UnknownHostException {
    if (nodes.isEmpty()) {
      resolveSoon();
      throw new UnknownHostException(lookupProblem);
    }
    if (current == null) {
      current = nodes.stream().filter(this::isPreferred).findFirst().orElse(nodes.get(0));
    }
    return current;
  }

  synchronized int count() {
    return nodes.size();
  }

  synchronized List<Node> all() {
    return List.copyOf(nodes);
  }

  boolean isPreferred(Node node) {
    return settings.preferred().contains(node.endpoint);
  }

  void moveTo(Node node) {
    current = node;
  }

  /** Moves to the next node, unless another request has already done so. */
  synchronized void failed(Node node, boolean wasSilent) {
    long now = Clock.now();
    if (wasSilent) {
      node.avoidUntilMs = now + AVOID_MS;
    }
    resolveSoon();
    if (node != current) {
      return;
    }
    List<Node> others = new ArrayList<>(nodes);
    Collections.rotate(others, -others.indexOf(node));
    others.remove(node);
    if (!others.isEmpty()) {
      current =
          others.stream()
              .filter(next -> next.avoidUntilMs <= now)
              .findFirst()
              .orElse(others.get(0));
    }
  }

  /** Looks up the names again. Requests never wait for that, because a lookup can hang. */
  void resolveSoon() {
    if (Clock.now() - resolvedAtMs >= 1000) {
      resolve();
    }
  }

  private CountDownLatch resolve() {
    resolvedAtMs = Clock.now();
    List<Endpoint> due = settings.endpoints().stream().filter(resolving::add).toList();
    var done = new CountDownLatch(due.size());
    for (Endpoint endpoint : due) {
      threads.run(
          () -> {
            try {
              update(endpoint, List.of(resolver.resolve(endpoint.host())));
            } catch (UnknownHostException e) {
              lookupProblem =
                  "cannot resolve " + e.getMessage(); // The known addresses stay in use.
            } finally {
              resolving.remove(endpoint);
              done.countDown();
            }
          });
    }
    return done;
  }

  private synchronized void update(Endpoint endpoint, List<InetAddress> addresses) {
    Set<InetAddress> added = new HashSet<>(addresses);
    for (Node node : all()) {
      if (node.endpoint.equals(endpoint) && !added.remove(node.address)) {
        nodes.remove(node);
        node.close();
      }
    }
    for (InetAddress address : added) {
      nodes.add(ThreadLocalRandom.current().nextInt(nodes.size() + 1), new Node(endpoint, address));
    }
    if (!nodes.contains(current)) {
      current = null;
    }
  }
}
