package holdfast.client;

import java.util.Collection;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Chooses items of a {@link WorkQueue}. A null or empty name is rejected, and an empty list of IDs
 * selects nothing.
 *
 * <p>Instances are immutable. The methods that narrow a selection return a copy.
 */
public final class ItemSelection {
  /** The parameters of {@code queue.items}, and the {@code dedupeKey} of {@code queue.find}. */
  final Fields filter;

  /** Null allows any ID. */
  final NavigableSet<Long> ids;

  private ItemSelection(Fields filter, NavigableSet<Long> ids) {
    this.filter = filter;
    this.ids = ids;
  }

  /** Selects the items in every state, including claimed items. */
  public static ItemSelection all() {
    return new ItemSelection(Fields.NONE, null);
  }

  /** Selects the items that are no longer retried. */
  public static ItemSelection dead() {
    return all().with("state", "dead");
  }

  /** Selects the items that are waiting for a delay, a time or a retry. */
  public static ItemSelection delayed() {
    return all().with("state", "delayed");
  }

  /** Selects one item in any state. */
  public static ItemSelection byId(long id) {
    return byIds(List.of(id));
  }

  /** Selects the given items in any state. */
  public static ItemSelection byIds(Collection<Long> ids) {
    return all().withIds(ids);
  }

  /**
   * Selects the item that holds a dedupe key, as if by its ID. The key is looked up first, so use
   * {@link WorkQueue#cancel} to delete atomically.
   */
  public static ItemSelection byKey(String key) {
    return all().with("dedupeKey", key);
  }

  /** Limits the selection to the given items. */
  public ItemSelection withIds(Collection<Long> ids) {
    if (ids.stream().anyMatch(id -> id < 1)) {
      throw new IllegalArgumentException("an item's ID must be at least 1");
    }
    var allowed = new TreeSet<>(ids);
    if (this.ids != null) {
      allowed.retainAll(this.ids);
    }
    return new ItemSelection(filter, allowed);
  }

  /** Limits the selection to one group. */
  public ItemSelection inGroup(String group) {
    return with("group", group);
  }

  /** Limits the selection to one tenant of a queue that has tenants. */
  public ItemSelection ofTenant(String tenant) {
    return with("tenant", tenant);
  }

  ItemSelection with(String name, String value) {
    if (Objects.requireNonNull(value, name).isEmpty()) {
      throw new IllegalArgumentException("the " + name + " must not be empty");
    }
    boolean isContradiction = filter.has(name) && !filter.text(name).equals(value);
    return new ItemSelection(filter.with(name, value), isContradiction ? new TreeSet<>() : ids);
  }

  /** Replaces the key with the ID of its item. Without an item, the result selects nothing. */
  ItemSelection withKeyHeldBy(Optional<Long> id) {
    return new ItemSelection(filter.with("dedupeKey", null), ids).withIds(id.stream().toList());
  }
}
