package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/** Lists and changes the selected items of a queue. */
final class QueueContents {
  private static final int MAX_ITEMS_PER_CHANGE = 1000;

  private final QueueCalls queue;

  QueueContents(QueueCalls queue) {
    this.queue = queue;
  }

  Stream<Fields> items(ItemSelection selection) {
    return pages(resolveKey(selection.checkedForListing())).flatMap(List::stream);
  }

  int requeue(ItemSelection given) {
    ItemSelection selection = resolveKey(given.checkedFor("requeue", List.of("dead", "delayed")));
    boolean isExplicit = selection.ids != null || selection.filter.has("state");
    return batches(isExplicit ? selection : selection.with("state", "dead"))
        .mapToInt(ids -> change("queue.requeue", Fields.of("ids", ids), "requeued"))
        .sum();
  }

  int purge(ItemSelection selection, String reason) {
    if (selection.filter.text("state").equals("waiting")) {
      return purgeWaiting(selection, reason);
    }
    // The state spares an item that was requeued or claimed after the listing.
    Fields params = queue.because(reason).with("state", selection.filter.map().get("state"));
    ToIntFunction<List<Long>> purge =
        ids -> ids.isEmpty() ? 0 : change("queue.purge", params.with("ids", ids), "purged");
    ItemSelection resolved =
        resolveKey(selection.checkedFor("purge", List.of("waiting", "dead", "delayed")));
    return resolved.ids != null || resolved.filter.has("state")
        ? batches(resolved).mapToInt(purge).sum()
        : purgeInOrder(resolved, purge);
  }

  /** The node selects the items and keeps the order of groups, so no listing is needed. */
  private int purgeWaiting(ItemSelection selection, String reason) {
    Fields params = selection.filter.plus(queue.because(reason));
    if (selection.ids != null) {
      return batches(ItemSelection.byIds(selection.ids))
          .mapToInt(ids -> change("queue.purge", params.with("ids", ids), "purged"))
          .sum();
    }
    Fields result = queue.call("queue.purge", params);
    long purged = result.number("purged");
    while (result.has("beforeId")) {
      result = queue.call("queue.purge", params.with("beforeId", result.number("beforeId")));
      purged += result.number("purged");
    }
    return (int) purged;
  }

  /**
   * Deletes the items of groups from back to front. Deleting a group's first item lets a worker
   * claim the next item, which must therefore be gone already.
   */
  private int purgeInOrder(ItemSelection selection, ToIntFunction<List<Long>> purge) {
    List<Long> grouped = new ArrayList<>();
    List<Long> blocked = new ArrayList<>();
    int purged = 0;
    for (Iterator<List<Fields>> pages = pages(selection).iterator(); pages.hasNext(); ) {
      List<Long> ungrouped = new ArrayList<>();
      for (Fields item : pages.next()) {
        boolean isBlocked = item.text("state").equals("blocked");
        (isBlocked ? blocked : item.has("group") ? grouped : ungrouped).add(item.number("id"));
      }
      purged += purge.applyAsInt(ungrouped);
    }
    grouped.addAll(blocked);
    for (int end = grouped.size(); end > 0; end -= MAX_ITEMS_PER_CHANGE) {
      purged += purge.applyAsInt(grouped.subList(Math.max(end - MAX_ITEMS_PER_CHANGE, 0), end));
    }
    return purged;
  }

  Optional<Fields> find(String key) {
    return queue.call("queue.find", Fields.of("dedupeKey", key)).optionalObject("item");
  }

  Optional<Fields> get(long id) {
    return queue.call("queue.find", Fields.of("id", id)).optionalObject("item");
  }

  private ItemSelection resolveKey(ItemSelection selection) {
    String key = selection.filter.text("dedupeKey");
    return key.isEmpty()
        ? selection
        : selection.withKeyHeldBy(find(key).map(item -> item.number("id")));
  }

  private int change(String operation, Fields params, String count) {
    try {
      Fields result = queue.call(operation, params);
      if (result.has("skipped")) {
        Threads.LOG.log(
            WARNING,
            "queue %s: the requeue skipped %d of the dead items, because other items have taken their dedupe keys; purge those that are listed as superseded, and retry the others later"
                .formatted(queue.name(), result.number("skipped")));
      }
      return (int) result.number(count);
    } catch (HoldfastException e) {
      if (e.is("NO_SUCH_ITEM")) {
        return 0;
      }
      throw e;
    }
  }

  /** Changes name their items by ID, so an item that dies again is not changed twice. */
  private Stream<List<Long>> batches(ItemSelection selection) {
    if (selection.ids == null || !selection.filter.map().isEmpty()) {
      return pages(selection).map(page -> page.stream().map(item -> item.number("id")).toList());
    }
    List<Long> ids = List.copyOf(selection.ids);
    return Stream.iterate(0, from -> from < ids.size(), from -> from + MAX_ITEMS_PER_CHANGE)
        .map(from -> ids.subList(from, Math.min(ids.size(), from + MAX_ITEMS_PER_CHANGE)));
  }

  private Stream<List<Fields>> pages(ItemSelection selection) {
    if (selection.ids != null) {
      return Page.stream(last -> pageOfIds(selection, last.number("id")));
    }
    Fields params = selection.filter.with("newestFirst", selection.isNewestFirst);
    return Stream.iterate(list(params), Objects::nonNull, page -> pageAfter(params, page))
        .map(page -> page.objects("items"))
        .filter(items -> !items.isEmpty());
  }

  /** Returns null after the last page. A page with a cursor can be empty. */
  private Fields pageAfter(Fields params, Fields page) {
    List<Fields> items = page.objects("items");
    if (page.has("cursor")) {
      return list(params.with("cursor", page.text("cursor")));
    }
    return page.flag("more") && !items.isEmpty()
        ? list(params.with("afterId", items.get(items.size() - 1).number("id")))
        : null;
  }

  private Page pageOfIds(ItemSelection selection, long afterId) {
    // A node lists from an ID onwards, so it returns a later item if the wanted item is gone.
    for (Long wanted = selection.ids.higher(afterId); wanted != null; ) {
      Fields response = list(selection.filter.with("afterId", wanted - 1).with("limit", 1));
      Page page = Page.of(response, "items");
      if (page.entries().isEmpty()) {
        wanted = response.has("cursor") ? selection.ids.higher(wanted) : null;
        continue;
      }
      long found = page.entries().get(0).number("id");
      if (selection.ids.contains(found)) {
        return page;
      }
      wanted = selection.ids.higher(found);
    }
    return Page.EMPTY;
  }

  private Fields list(Fields params) {
    return queue.call("queue.items", params);
  }
}
