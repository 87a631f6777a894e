package holdfast.client;

import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The tenants of a {@link WorkQueue}, which take turns and have their own limits. */
public final class QueueTenants {
  /** The changes of {@link QueueTenants#configure}, which apply to each tenant. */
  public static final class DefaultsSpec extends LimitsSpec<DefaultsSpec> {
    private DefaultsSpec() {}

    /** Sets whether the delay of {@link Item#giveBack} holds back all items of the tenant. */
    public DefaultsSpec returnDelaysTenant(boolean delays) {
      return set("returnDelaysTenant", delays);
    }
  }

  /** The changes of {@link QueueTenants#limit}. */
  public static final class TenantSpec extends LimitsSpec<TenantSpec> {
    private TenantSpec() {}
  }

  private static final int PAGE_SIZE = 1000;

  private final QueueCalls queue;

  QueueTenants(QueueCalls queue) {
    this.queue = queue;
  }

  /** Turns tenants on. The value of this label names an item's tenant. */
  public void configure(String label) {
    configure(label, defaults -> {});
  }

  /** Turns tenants on, and changes the defaults that the customizer sets. */
  public void configure(String label, Consumer<DefaultsSpec> defaults) {
    queue.call(
        "queue.configuretenants",
        Fields.of("label", label).plus(new DefaultsSpec().collect(defaults)));
  }

  /** Turns tenants off. This deletes their limits and pauses, and keeps their items. */
  public void disable() {
    queue.call("queue.configuretenants", Fields.of("off", true));
  }

  /** Replaces the limits that the customizer sets, and keeps the tenant's other limits. */
  public void limit(String tenant, Consumer<TenantSpec> limits) {
    change(tenant, new TenantSpec().collect(limits));
  }

  /** Returns a tenant to the default limits. A paused tenant stays paused. */
  public void clearLimits(String tenant) {
    change(tenant, Fields.of("clear", true));
  }

  /** Like {@link WorkQueue#pause}, for the items of one tenant. */
  public void pause(String tenant, String reason) {
    change(tenant, queue.because(reason).with("paused", true));
  }

  /** Allows claims again after {@link #pause}. */
  public void resume(String tenant) {
    change(tenant, Fields.of("paused", false));
  }

  /** Describes one tenant, even if it has no items. Fails if the queue has no tenants. */
  public QueueTenant get(String tenant) {
    return page(Fields.of("tenant", tenant)).entries().stream()
        .map(QueueTenant::new)
        .findFirst()
        .orElseThrow(
            () ->
                HoldfastException.local(
                    "INVALID_PARAMETER",
                    "the queue " + queue.name() + " has no tenants; configure them first"));
  }

  /** Returns up to {@code limit} tenants, the longest wait first. The limit is at most 10,000. */
  public List<QueueTenant> list(int limit) {
    return page(Fields.of("limit", limit)).entries().stream().map(QueueTenant::new).toList();
  }

  /** Returns all tenants in order of name. The stream fetches them page by page. */
  public Stream<QueueTenant> all() {
    return Page.stream(
            last -> page(Fields.of("after", last.text("tenant")).with("limit", PAGE_SIZE)))
        .flatMap(List::stream)
        .map(QueueTenant::new);
  }

  /** Counts the items without a tenant, to which no tenant's limits apply. */
  public QueueBacklog shared() {
    return new QueueBacklog(queue.call("queue.tenants", Fields.of("limit", 1)).object("shared"));
  }

  private Page page(Fields params) {
    return Page.of(queue.call("queue.tenants", params), "tenants");
  }

  private void change(String tenant, Fields changes) {
    queue.call("queue.limittenant", Fields.of("tenant", tenant).plus(changes));
  }
}
