package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The events of a watch or an observer. They come from one stream after another, each of which
 * resumes after the last event of its predecessor. One thread at a time may read. Any thread may
 * close the subscription.
 */
final class Subscription {
  private static final String OBSERVE = "election.observe";
  private static final long WARNING_AFTER_MS = 60_000;
  private static final long RESTART_PAUSE_MS = 200;

  private final Transport transport;
  private final String operation;
  private final Fields params;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile EventStream stream;

  /** The first revision that has not been received, or 0 to begin at the current revision. */
  private long nextRevision;

  /** The cluster to which the revisions refer, or null before the first response. */
  private String clusterId;

  /** The highest revision that this cluster is known to have reached. */
  private long reachedRevision;

  /**
   * The leader that a new observer has read, until its first event arrives. If the stream fails
   * before that event, starting again would skip the terms since the observer's start.
   */
  private Fields initialLeader;

  private Subscription(Transport transport, String operation, Fields params, long from) {
    this.transport = transport;
    this.operation = operation;
    this.params = params;
    this.nextRevision = from;
  }

  static Subscription toKeys(Transport transport, Fields span, long from) {
    return new Subscription(transport, "watch.start", span, from);
  }

  static Subscription toElection(Transport transport, String name) {
    return new Subscription(transport, OBSERVE, Fields.of("name", name), 0);
  }

  /** Opens the first stream. Like a call, this fails after the timeout or an interrupt. */
  void start() {
    try {
      Fields current = open(Clock.now() + transport.settings.timeoutMs());
      initialLeader = operation.equals(OBSERVE) ? current : null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw error("CANCELLED", "the thread was interrupted", e);
    }
  }

  /** Waits for the next event. Throws only permanent errors. */
  Fields next() throws InterruptedException {
    while (true) {
      try {
        Fields event = accept(stream.read());
        if (event != null) {
          initialLeader = null;
          return event;
        }
        continue;
      } catch (IOException e) {
        // The node is not blamed, because it also disconnects a slow reader.
      } catch (HoldfastException e) {
        if (!e.isTemporary()) {
          throw e;
        }
      }
      stream.close();
      if (initialLeader != null) {
        Fields leader = initialLeader;
        initialLeader = null;
        nextRevision = leader.number("revision") + 1;
        return leader;
      }
      pause(jittered(RESTART_PAUSE_MS));
      open(Clock.NEVER);
    }
  }

  /** Returns null if the message contains nothing for the reader. */
  private Fields accept(EventReader.Message message) {
    if (message.event().equals("reset")) {
      historyLost("revision " + nextRevision + " is no longer in the history");
      return null;
    }
    if (message.id() > 0) {
      nextRevision = message.id() + 1;
      reachedRevision = Math.max(reachedRevision, message.id());
    }
    return message.data();
  }

  /** An observer begins again with the current leader. A watch cannot continue. */
  private void historyLost(String reason) {
    if (!operation.equals(OBSERVE)) {
      throw error("HISTORY_GONE", reason + "; read the keys again, and watch from there", null);
    }
    nextRevision = 0;
  }

  /** Returns the response to the read that preceded the stream. */
  private Fields open(long untilMs) throws InterruptedException {
    long warnAtMs = Clock.now() + WARNING_AFTER_MS;
    try (var call = new Call(transport, operation)) {
      for (int failures = 1; ; failures++) {
        try {
          return attempt(call, untilMs);
        } catch (HoldfastException e) {
          if (!e.isTemporary()) {
            throw e;
          }
          long pauseMs = pauseAfter(e, call, failures);
          if (Clock.now() + pauseMs + Math.min(pauseMs, 250) >= untilMs) {
            throw call.gaveUp(e);
          }
          // A running watch has no timeout, so only the log can show that it receives nothing.
          if (Clock.now() >= warnAtMs) {
            warnAtMs = Clock.NEVER;
            String text = "a stream has been rejected for a minute, and is still being retried: ";
            Threads.LOG.log(WARNING, text + params.map() + ": " + e.getMessage());
          }
          pause(pauseMs);
        }
      }
    }
  }

  private static long pauseAfter(HoldfastException e, Call call, int failures) {
    // Thousands of watches that retry at once would keep a node overloaded.
    long pauseMs =
        e.is("OVERLOADED")
            ? jittered(Math.min(10_000, 250L << Math.min(failures, 6)))
            : call.backoff(failures, 1000);
    return Math.max(pauseMs, new Fields(e.details()).number("retryAfterMs"));
  }

  private static long jittered(long maxMs) {
    return ThreadLocalRandom.current().nextLong(maxMs / 2, maxMs + 1);
  }

  private Fields attempt(Call call, long untilMs) throws InterruptedException {
    pause(0);
    Node node;
    try {
      node = transport.nodes.current();
    } catch (IOException e) {
      throw call.temporary("DNS", e.getMessage(), e);
    }
    try {
      Fields current = subscribeAt(node, call, untilMs);
      transport.responded(node);
      return current;
    } catch (HoldfastException e) {
      if (e.isTemporary()) {
        // Marking the node as silent would make all other streams leave a node that is only busy.
        transport.nodes.failed(node, false);
      }
      throw e;
    }
  }

  private Fields subscribeAt(Node node, Call call, long untilMs) throws InterruptedException {
    var opened = new EventStream(transport, node, call, untilMs);
    stream = opened;
    try {
      pause(0); // A concurrent close may have seen only the previous stream.
      // A stream reports neither its cluster nor the current revision, and a node without a quorum
      // would accept it. This read is linearizable, so a lagging member cannot report an old
      // revision. It needs the same permission as the stream.
      Fields current =
          operation.equals(OBSERVE)
              ? opened.request("election.leader", params)
              : opened.request("kv.range", params.with("countOnly", true));
      String id = opened.request("cluster.status", Fields.NONE).text("clusterId");
      // An HTTP proxy can pass this request to a new member, which has no cluster ID yet.
      if (id.matches("0*")) {
        throw call.temporary(node.toString(), "the node has not joined its cluster yet", null);
      }
      checkCluster(id, current.number("revision"));
      opened.subscribe(operation, params.with("from", nextRevision == 0 ? null : nextRevision));
      return current;
    } catch (IOException e) {
      opened.close();
      pause(0);
      throw opened.unavailable(e);
    } catch (InterruptedException | RuntimeException e) {
      opened.close();
      throw e;
    }
  }

  /** A cluster that is recreated with the same members has the same ID, but a lower revision. */
  private void checkCluster(String id, long revision) {
    if (clusterId != null && (!clusterId.equals(id) || revision < reachedRevision)) {
      historyLost("the endpoints now belong to a different or restored cluster");
    }
    clusterId = id;
    reachedRevision = revision;
    if (nextRevision == 0 && !operation.equals(OBSERVE)) {
      nextRevision = revision + 1;
    }
  }

  /** Throws an exception if the thread is interrupted, or the subscription is closed. */
  private void pause(long ms) throws InterruptedException {
    if (closed.await(ms, MILLISECONDS) || transport.isClosed()) {
      throw closed();
    }
  }

  HoldfastException closed() {
    return error("CLOSED", "the watch or the client was closed", null);
  }

  HoldfastException error(String code, String message, Throwable cause) {
    return new HoldfastException(code, operation + ": " + message, false, Fields.NONE.map(), cause);
  }

  void close() {
    closed.countDown();
    EventStream current = stream;
    if (current != null) {
      current.close();
    }
  }
}
