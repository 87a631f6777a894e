package holdfast.client;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The URL of a node or a load balancer. An IPv6 host keeps its brackets. */
record Endpoint(boolean isSecure, String host, int port) {
  /** {@code java.net.URI} rejects host names with an underscore, which Docker Compose creates. */
  private static final Pattern FORM =
      Pattern.compile(
          "(?:(?:http|ws)(s?)://)?([a-z0-9_.-]+|\\[[0-9a-f:.]+\\])(?::([0-9]{1,5}))?/?");

  /** Parses a comma-separated list, and removes duplicates. */
  static List<Endpoint> parseAll(String list, boolean prefersTls) {
    return Arrays.stream(list.split(",", -1))
        .map(Texts::withoutInvisible)
        .filter(text -> !text.isEmpty())
        .map(text -> parse(text, prefersTls))
        .distinct()
        .toList();
  }

  private static Endpoint parse(String text, boolean prefersTls) {
    Matcher parts = FORM.matcher(text.toLowerCase(Locale.ROOT));
    if (parts.matches()) {
      int port = parts.group(3) == null ? 2379 : Integer.parseInt(parts.group(3));
      if (port <= 65535) {
        boolean isSecure = parts.group(1) == null ? prefersTls : !parts.group(1).isEmpty();
        return new Endpoint(isSecure, parts.group(2), port);
      }
    }
    String shown = text.replaceFirst("(?s)^(\\w+://)?.*@", "$1***@");
    throw new IllegalArgumentException(
        "endpoints must be URLs like http://127.0.0.1:2379, not \"" + shown + "\"");
  }

  @Override
  public String toString() {
    return (isSecure ? "https://" : "http://") + host + ":" + port;
  }
}
