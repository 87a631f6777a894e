package holdfast.client;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/** Empties a namespace page by page. */
final class Clearing {
  private Clearing() {}

  /** Returns the sums of the pages' counts. */
  static Map<String, Long> run(Transport transport, Fields params) {
    Map<String, Long> sums = new LinkedHashMap<>();
    String cursor = null;
    do {
      Fields page = page(transport, params.with("cursor", cursor));
      Fields deleted = page.object("deleted");
      deleted.map().keySet().forEach(kind -> sums.merge(kind, deleted.number(kind), Long::sum));
      cursor = page.optionalText("cursor").orElse(null);
    } while (cursor != null);
    return Collections.unmodifiableMap(sums);
  }

  private static Fields page(Transport transport, Fields params) {
    try {
      return transport.call("namespace.clear", params);
    } catch (HoldfastException e) {
      if (!params.has("cursor") && e.outcome() == HoldfastException.Outcome.NOT_APPLIED) {
        throw e;
      }
      // Earlier pages have taken effect even if this page has not.
      String message =
          "clearing the namespace "
              + transport.settings.namespace()
              + " did not finish; clear it again to delete the rest: "
              + e.getMessage();
      throw e.asUnknown(message);
    }
  }
}
