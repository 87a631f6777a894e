package holdfast.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Chooses the node for requests. All requests go to one node until that node fails. The choice
 * takes no lock; see {@link Threads}.
 */
final class Nodes {
  /** Looks up the addresses of a host. */
  interface Resolver {
    InetAddress[] resolve(String host) throws UnknownHostException;
  }

  private static final long AVOID_MS = 5000;

  private final Settings settings;
  private final Threads threads;
  private final List<Lookup> lookups;
  private final AtomicReference<Node> current = new AtomicReference<>();

  /** How many nodes have been left in a row, without a response in between. */
  private final AtomicInteger moves = new AtomicInteger();

  /** In random order, so that a fleet spreads over the nodes. Only lookups replace the list. */
  private volatile List<Node> nodes = List.of();

  private volatile long resolvedAtMs;
  private volatile String lookupProblem = "the endpoints' names have not been resolved yet";

  Nodes(Settings settings, Threads threads, Resolver resolver) {
    this.settings = settings;
    this.threads = threads;
    this.lookups = settings.endpoints().stream().map(one -> new Lookup(one, resolver)).toList();
    // The first request should choose among all nodes, but one slow lookup must not hold it up.
    long untilMs = Clock.now() + 1000;
    resolve().forEach(done -> Threads.await(done, untilMs));
  }

  /** Throws an exception if no endpoint has an address. */
  Node current() throws UnknownHostException {
    while (true) {
      Node node = current.get();
      List<Node> known = nodes;
      if (node != null && known.contains(node)) {
        return node;
      }
      if (known.isEmpty()) {
        resolveSoon();
        throw new UnknownHostException(lookupProblem);
      }
      current.compareAndSet(node, Collections.min(known, bestFirst()));
    }
  }

  boolean isCurrent(Node node) {
    return node == current.get();
  }

  int count() {
    return nodes.size();
  }

  List<Node> all() {
    return nodes;
  }

  boolean isPreferred(Node node) {
    return settings.preferred().contains(node.endpoint);
  }

  boolean isBetter(Node node, Node other) {
    return rank(node) < rank(other);
  }

  private Comparator<Node> bestFirst() {
    return Comparator.comparingInt(this::rank);
  }

  private int rank(Node node) {
    return node.isStandby ? 2 : isPreferred(node) ? 0 : 1;
  }

  void moveTo(Node node) {
    current.set(node);
  }

  void responded() {
    moves.set(0);
  }

  /** Moves to the next node, unless another request has already done so. */
  void failed(Node node, boolean wasSilent) {
    long now = Clock.now();
    if (wasSilent) {
      node.avoidUntilMs = now + AVOID_MS;
    }
    node.inspectAtMs = now; // The node may return in another role.
    node.reportedId = null;
    if (node == current.get()) {
      List<Node> others = new ArrayList<>(nodes);
      Collections.rotate(others, -others.indexOf(node));
      // A standby may have taken over, so it gets its turn once all other nodes have failed.
      if (moves.incrementAndGet() < others.stream().filter(next -> !next.isStandby).count()) {
        others.removeIf(next -> next.isStandby);
      }
      others.remove(node);
      if (!others.isEmpty()) {
        current.compareAndSet(
            node,
            others.stream()
                .filter(next -> next.avoidUntilMs <= now)
                .findFirst()
                .orElse(others.get(0)));
      }
    }
    resolveSoon();
  }

  /** Looks up the names again. Requests never wait for that, because a lookup can hang. */
  void resolveSoon() {
    if (Clock.now() - resolvedAtMs >= 1000) {
      resolve();
    }
  }

  private List<CountDownLatch> resolve() {
    resolvedAtMs = Clock.now();
    List<CountDownLatch> results = new ArrayList<>();
    for (Lookup lookup : lookups) {
      var done = new CountDownLatch(1);
      results.add(done);
      if (!lookup.isRunning.get()) {
        threads.tryRun(() -> lookUp(lookup, done));
      }
    }
    return results;
  }

  private void lookUp(Lookup lookup, CountDownLatch done) {
    if (!lookup.isRunning.compareAndSet(false, true)) {
      return;
    }
    try {
      lookup.run(
          addresses -> {
            update(lookup.endpoint, addresses);
            done.countDown();
          });
    } catch (UnknownHostException e) {
      lookupProblem = "cannot resolve " + e.getMessage(); // The known addresses stay in use.
    } finally {
      lookup.isRunning.set(false);
      done.countDown();
    }
  }

  /** Only the threads of lookups take this monitor. */
  private synchronized void update(Endpoint endpoint, List<InetAddress> addresses) {
    Set<InetAddress> added = new HashSet<>(addresses);
    List<Node> kept = new ArrayList<>();
    List<Node> gone = new ArrayList<>();
    for (Node node : nodes) {
      (node.endpoint.equals(endpoint) && !added.remove(node.address) ? gone : kept).add(node);
    }
    for (InetAddress address : added) {
      kept.add(ThreadLocalRandom.current().nextInt(kept.size() + 1), new Node(endpoint, address));
    }
    nodes = List.copyOf(kept);
    gone.forEach(Node::close);
  }
}
