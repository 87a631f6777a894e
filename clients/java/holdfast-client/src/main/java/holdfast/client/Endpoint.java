package holdfast.client;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The URL of a node or a load balancer. An IPv6 host keeps its brackets.
 *
 * @param namespace what follows {@code /ns/} in the path, or "" if the URL has no path
 */
record Endpoint(boolean isSecure, String host, int port, String namespace) {
  /** {@code java.net.URI} rejects host names with an underscore, which Docker Compose creates. */
  private static final Pattern FORM =
      Pattern.compile(
          "(?is)(?:(?:http|ws)(s?)://)?([a-z0-9_.-]+|\\[[0-9a-f:.]+\\])(?::([0-9]{1,5}))?"
              + "(?:/|([/?#].*))?");

  private static final String NAMESPACE_PATH = "/ns/";
  private static final int MAX_NAMESPACE_LENGTH = 127;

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
    Matcher parts = FORM.matcher(text);
    if (!parts.matches()) {
      throw invalid(text, "");
    }
    int port = parts.group(3) == null ? 2379 : Integer.parseInt(parts.group(3));
    if (port > 65535) {
      throw invalid(text, "");
    }
    String path = parts.group(4);
    String problem = path == null ? null : pathProblem(path);
    if (problem != null) {
      throw invalid(text, ": " + problem);
    }
    return new Endpoint(
        parts.group(1) == null ? prefersTls : !parts.group(1).isEmpty(),
        parts.group(2).toLowerCase(Locale.ROOT),
        port,
        path == null ? "" : path.substring(NAMESPACE_PATH.length()));
  }

  /** Returns null if the path follows the rules in src/protocol/namespaces.ts. */
  private static String pathProblem(String path) {
    if (path.contains("?") || path.contains("#")) {
      return "an endpoint must not have a query or a fragment";
    }
    if (!path.startsWith(NAMESPACE_PATH)) {
      return "a path must select a namespace, as in /ns/staging/billing";
    }
    String namespace = path.substring(NAMESPACE_PATH.length());
    if (namespace.length() > MAX_NAMESPACE_LENGTH) {
      return "a namespace may have at most " + MAX_NAMESPACE_LENGTH + " characters";
    }
    for (String segment : namespace.split("/", -1)) {
      if (segment.isEmpty()) {
        return "a segment of a namespace must not be empty";
      }
      if (List.of(".", "..", "v1").contains(segment)) {
        return "a segment of a namespace must not be \"" + segment + "\"";
      }
      if (!segment.matches("[A-Za-z0-9._-]+")) {
        return "a namespace may contain only A-Z a-z 0-9 . _ - and slashes between its segments";
      }
    }
    return null;
  }

  /** Hides the user and the query, which may contain a password or a token. */
  private static IllegalArgumentException invalid(String text, String cause) {
    String shown =
        text.replaceFirst("(?s)^(\\w+://)?.*@", "$1***@").replaceFirst("(?s)\\?.+", "?***");
    return new IllegalArgumentException(
        "endpoints must be URLs like http://127.0.0.1:2379, not \"" + shown + "\"" + cause);
  }

  /** Returns this endpoint in the given namespace, unless it has its own. */
  Endpoint orIn(String fallback) {
    return namespace.isEmpty() ? new Endpoint(isSecure, host, port, fallback) : this;
  }

  /** The URL without its path, which is how nodes advertise themselves. */
  String origin() {
    return (isSecure ? "https://" : "http://") + host + ":" + port;
  }

  /** The start of the path of every request. */
  String path() {
    return namespace.isEmpty() ? "" : NAMESPACE_PATH + namespace;
  }

  @Override
  public String toString() {
    return origin() + path();
  }
}
