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
  /** The parameters that select items in a listing, a purge or {@code queue.find}. */
  final Fields filter;

  /** Null allows any ID. */
  final NavigableSet<Long> ids;

  final boolean isNewestFirst;

  private ItemSelection(Fields filter, NavigableSet<Long> ids, boolean isNewestFirst) {
    this.filter = filter;
    this.ids = ids;
    this.isNewestFirst = isNewestFirst;
  }

  /** Selects the items in every state, including claimed items. */
  public static ItemSelection all() {
    return new ItemSelection(Fields.NONE, null, false);
  }

  /** Selects the items that are no longer retried. */
  public static ItemSelection dead() {
    return all().with("state", "dead");
  }

  /** Selects the items that are waiting for a delay, a time or a retry. */
  public static ItemSelection delayed() {
    return all().with("state", "delayed");
  }

  /**
   * Selects the ready and the blocked items. {@link WorkQueue#purge} deletes them without
   * interrupting a running item.
   */
  public static ItemSelection waiting() {
    return all().with("state", "waiting");
  }

  /** Selects the items that are waiting for a worker or a limit. They can only be listed. */
  public static ItemSelection ready() {
    return all().with("state", "ready");
  }

  /**
   * Selects the items that are waiting for an earlier item of their group or key. They can only be
   * listed.
   */
  public static ItemSelection blocked() {
    return all().with("state", "blocked");
  }

  /** Selects the running items. They can only be listed. */
  public static ItemSelection claimed() {
    return all().with("state", "claimed");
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
    return new ItemSelection(filter, allowed, isNewestFirst);
  }

  /** Limits the selection to one group. */
  public ItemSelection inGroup(String group) {
    return with("group", group);
  }

  /** Limits the selection to one tenant of a queue that has tenants. */
  public ItemSelection ofTenant(String tenant) {
    return with("tenant", tenant);
  }

  /**
   * Makes a listing start with the last push or, for {@link #dead}, with the item that died last.
   * Items that are selected by ID are always listed in the order of their IDs.
   */
  public ItemSelection newestFirst() {
    return new ItemSelection(filter, ids, true);
  }

  /** Adds the delayed items to a purge of {@link #waiting} items. Other calls reject it. */
  public ItemSelection includeDelayed() {
    return new ItemSelection(filter.with("includeDelayed", true), ids, isNewestFirst);
  }

  /** Rejects a selection that the method cannot apply. A change must keep the order of groups. */
  ItemSelection checkedFor(String method, List<String> states) {
    String state = filter.text("state");
    if (!state.isEmpty() && !states.contains(state)) {
      throw new IllegalArgumentException(
          method + " cannot select " + state + " items, but only " + states);
    }
    return new ItemSelection(filter, ids, false).checkedForListing();
  }

  ItemSelection checkedForListing() {
    if (filter.has("includeDelayed")) {
      throw new IllegalArgumentException("includeDelayed applies only to a purge of waiting items");
    }
    return this;
  }

  ItemSelection with(String name, String value) {
    if (Objects.requireNonNull(value, name).isEmpty()) {
      throw new IllegalArgumentException("the " + name + " must not be empty");
    }
    boolean isContradiction = filter.has(name) && !filter.text(name).equals(value);
    return new ItemSelection(
        filter.with(name, value), isContradiction ? new TreeSet<>() : ids, isNewestFirst);
  }

  /** Replaces the key with the ID of its item. Without an item, the result selects nothing. */
  ItemSelection withKeyHeldBy(Optional<Long> id) {
    return new ItemSelection(filter.with("dedupeKey", null), ids, isNewestFirst)
        .withIds(id.stream().toList());
  }
}
