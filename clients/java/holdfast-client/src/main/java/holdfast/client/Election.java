package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** An election, in which one candidate at a time leads and publishes a value. */
public final class Election {
  /**
   * The current leader.
   *
   * @param value what the leader has published, such as its address
   * @param token the fencing token of its term
   * @param owner who the leader says it is
   */
  public record Leader(String value, long token, String owner) {}

  /**
   * The state of the election after a change.
   *
   * @param leader empty if there is no leader
   * @param revision the revision at which the election had this state
   */
  public record Change(Optional<Leader> leader, long revision) {}

  private final Core core;
  private final String name;

  Election(Core core, String name) {
    this.core = core;
    this.name = Objects.requireNonNull(name);
  }

  /**
   * Prepares a worker that calls the handler whenever this process becomes the leader. After a
   * loss, the worker waits for the handler to return, and campaigns again. If the handler returns
   * or fails while it leads, the worker resigns and stops.
   */
  public WorkerBuilder worker(String value, Handler<Leadership> handler) {
    Fields params = candidate(value);
    Objects.requireNonNull(handler);
    return WorkerBuilder.of(core, settings -> new LeaderWorker(core, params, handler, settings));
  }

  /** Waits for one term. The caller must close the result, and stop its work after a loss. */
  public Leadership campaign(String value) throws InterruptedException {
    long ttlMs = core.settings.ttlMs();
    HoldState state =
        new Acquisition(core, "election.campaign", candidate(value), ttlMs, Clock.NEVER, true)
            .run();
    state.acquirer = Thread.currentThread();
    var grant = new Grant(core, state);
    core.observers.watch(WorkObserver.Kind.LEADERSHIP, grant);
    return grant;
  }

  /** Returns the current leader, if there is one. */
  public Optional<Leader> leader() {
    return leaderOf(core.transport.call("election.leader", Fields.of("name", name)));
  }

  /**
   * Follows the leader without campaigning. The watch begins with the current state, and then
   * reports each new leader, value and vacancy. If changes have left the history, it begins again
   * with the current state, so it can repeat a leader.
   */
  public Watch<Change> observe() {
    return Watch.start(
        core,
        Subscription.toElection(core.transport, name),
        event -> List.of(new Change(leaderOf(event), event.number("revision"))));
  }

  private static Optional<Leader> leaderOf(Fields response) {
    if (!response.has("leader")) {
      return Optional.empty();
    }
    Fields leader = response.object("leader");
    return Optional.of(
        new Leader(
            new String(leader.bytes("value"), UTF_8),
            leader.number("token"),
            leader.text("owner")));
  }

  private Fields candidate(String value) {
    return Fields.of("name", name).plus(Fields.of("value", value));
  }
}
