package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;

/** What the parts of one client share, and the order in which they close. */
final class Core {
  /** How long closing waits for the cluster, after the work has stopped. */
  static final long CLEANUP_MS = 3000;

  final Settings settings;
  final Threads threads = new Threads();
  final Observers observers = new Observers();
  final WorkerList workerList = new WorkerList();
  final Transport transport;
  final Renewer renewer;
  final ThreadHolds threadHolds = new ThreadHolds();
  final Withdrawals withdrawals = new Withdrawals();
  final Set<Watch<?>> watches = ConcurrentHashMap.newKeySet();

  /** Until this time, starting a job's worker assumes that the cluster is unavailable. */
  volatile long outageUntilMs;

  /** Until this time, no thread is warned that it waits behind its own grant. */
  volatile long selfWaitQuietUntilMs;

  private final Set<HoldState> holds = new HashSet<>();
  private final Set<Acquisition> acquisitions = new HashSet<>();
  private final Set<BaseWorker> workers = new HashSet<>();
  private final Set<CountDownLatch> cleanups = ConcurrentHashMap.newKeySet();
  private final CountDownLatch closed = new CountDownLatch(1);
  private boolean isClosing;

  Core(Settings settings, Nodes.Resolver resolver) {
    this.settings = settings;
    this.transport = new Transport(settings, threads, resolver);
    this.renewer = new Renewer(transport);
    renewer.start();
  }

  static Loss closing(String name) {
    return Loss.of(Loss.Reason.CLOSED, name, "the client or the worker is closing", Fields.NONE);
  }

  /** Returns false if the client is closing. */
  synchronized boolean register(HoldState hold) {
    return !isClosing && holds.add(hold);
  }

  synchronized void register(Acquisition acquisition) {
    checkOpen();
    acquisitions.add(acquisition);
  }

  synchronized void register(BaseWorker worker) {
    checkOpen();
    workers.add(worker);
  }

  synchronized void unregister(HoldState hold) {
    holds.remove(hold);
  }

  synchronized void unregister(Acquisition acquisition) {
    acquisitions.remove(acquisition);
  }

  synchronized void unregister(BaseWorker worker) {
    workers.remove(worker);
  }

  /** Counts the grants of a lock that the current thread has requested, and that are held. */
  synchronized long countOwnGrants(String name) {
    return holds.stream()
        .filter(hold -> hold.requester == Thread.currentThread() && hold.name.equals(name))
        .filter(hold -> !hold.isEnding() && !hold.isLost())
        .count();
  }

  private void checkOpen() {
    if (isClosing) {
      throw HoldfastException.local("CLOSED", "the client is closed");
    }
  }

  /** Runs a task in the background. Closing the client waits briefly for it. */
  CountDownLatch cleanUp(Runnable task) {
    var done = new CountDownLatch(1);
    cleanups.add(done);
    threads.run(
        () -> {
          try {
            task.run();
          } finally {
            cleanups.remove(done);
            done.countDown();
          }
        });
    return done;
  }

  void drain(Duration time) {
    List<BaseWorker> running;
    synchronized (this) {
      running = List.copyOf(workers);
    }
    running.forEach(worker -> worker.stop(time));
    running.forEach(BaseWorker::awaitStop);
  }

  void close() {
    List<HoldState> held;
    List<Acquisition> waiting;
    List<BaseWorker> running;
    boolean isFirst;
    synchronized (this) {
      isFirst = !isClosing;
      isClosing = true;
      held = List.copyOf(holds);
      waiting = List.copyOf(acquisitions);
      running = List.copyOf(workers);
    }
    if (!isFirst) {
      Threads.await(closed, Clock.NEVER);
      return;
    }
    try {
      running.forEach(worker -> worker.stop(Duration.ZERO));
      waiting.forEach(Acquisition::cancel);
      stopWork(held);
      long untilMs = Clock.now() + CLEANUP_MS;
      waiting.forEach(acquisition -> Threads.await(acquisition.done, untilMs));
      running.forEach(worker -> Threads.await(worker.claimsEnded, untilMs));
      held.stream().filter(hold -> !hold.isEnding()).forEach(hold -> cleanUp(hold.onAbandon));
      held.stream()
          .filter(HoldState::isEnding)
          .forEach(hold -> Threads.await(hold.finished, untilMs));
      awaitCleanups(untilMs);
      reportUnreleased(held, waiting, revokeAll());
    } finally {
      transport.close();
      watches.forEach(Watch::close);
      threads.close();
      closed.countDown();
    }
  }

  /** The leases are renewed meanwhile, and the work can still read and write. */
  private void stopWork(List<HoldState> held) {
    held.forEach(hold -> hold.stop(closing(hold.name)));
    long toldAtMs = Clock.now();
    for (HoldState hold : held) {
      // This thread cannot close its own handle while it waits here.
      boolean isOwn = hold.acquirer == Thread.currentThread();
      if (!isOwn && !Threads.await(hold.finished, toldAtMs + hold.stopMs()) && !hold.isEnding()) {
        Threads.LOG.log(WARNING, hold.name + " is given up although its work has not stopped");
      }
    }
  }

  private static void reportUnreleased(
      List<HoldState> held, List<Acquisition> waiting, Set<Lease> revoked) {
    Stream.concat(
            held.stream()
                .filter(hold -> hold.finished.getCount() > 0 && !hold.isLost())
                .filter(hold -> !revoked.contains(hold.lease))
                .map(hold -> hold.name),
            waiting.stream().filter(wait -> wait.isWithdrawing).map(Acquisition::name))
        .distinct()
        .forEach(
            name ->
                Threads.LOG.log(
                    WARNING,
                    "the release of "
                        + name
                        + " was not confirmed while closing; it may stay held until its lease"
                        + " expires"));
  }

  /** Returns the leases whose revocation the cluster has confirmed. */
  private Set<Lease> revokeAll() {
    Set<Lease> revoked = ConcurrentHashMap.newKeySet();
    long untilMs = Clock.now() + CLEANUP_MS;
    Deque<Lease> leases = new ConcurrentLinkedDeque<>(renewer.stop());
    for (int i = Math.min(leases.size(), 16); i > 0; i--) {
      cleanUp(
          () -> {
            for (Lease lease = leases.poll();
                lease != null && Clock.now() < untilMs;
                lease = leases.poll()) {
              if (transport.revoke(lease.id, untilMs)) {
                revoked.add(lease);
              }
            }
          });
    }
    awaitCleanups(untilMs);
    return revoked;
  }

  void awaitCleanups(long untilMs) {
    List.copyOf(cleanups).forEach(done -> Threads.await(done, untilMs));
  }
}
