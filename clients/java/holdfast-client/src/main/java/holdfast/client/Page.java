package holdfast.client;

import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** One response to a listing. */
record Page(List<Fields> entries, boolean hasMore) {
  static final Page EMPTY = new Page(List.of(), false);

  static Page of(Fields response, String list) {
    return new Page(response.objects(list), response.flag("more"));
  }

  /**
   * Fetches the first page now, and further pages on demand. {@code next} receives the last entry
   * so far, or no fields for the first page. No page of the stream is empty.
   */
  static Stream<List<Fields>> stream(Function<Fields, Page> next) {
    return Stream.iterate(
            next.apply(Fields.NONE),
            page -> !page.entries.isEmpty(),
            page -> page.hasMore ? next.apply(page.entries.get(page.entries.size() - 1)) : EMPTY)
        .map(Page::entries);
  }
}
