package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The {@code Authorization} header. Requests use the last known value, so that a slow token
 * supplier cannot delay a renewal.
 */
final class Credentials {
  /** A node accepts no larger request headers. */
  private static final int MAX_TOKEN_FILE_BYTES = 16_384;

  /** Returns a token, or an empty string if there is none. */
  interface Source {
    String token() throws IOException;
  }

  private final Source source;
  private final AtomicBoolean isRefreshing = new AtomicBoolean();
  private volatile String header;

  private Credentials(String header, Source source) {
    this.header = header;
    this.source = source;
  }

  static Credentials none() {
    return new Credentials(null, null);
  }

  static Credentials token(String token) {
    return new Credentials(bearer(token), null);
  }

  static Credentials login(String user, String password) {
    if (user.isEmpty() || user.contains(":") || password.isEmpty()) {
      throw new IllegalArgumentException(
          "a login needs a user name without a colon, and a password");
    }
    byte[] pair = (user + ":" + password).getBytes(UTF_8);
    return new Credentials("Basic " + Base64.getEncoder().encodeToString(pair), null);
  }

  static Credentials rotating(Source source) {
    try {
      return new Credentials(bearer(source.token()), source);
    } catch (IOException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  static Credentials file(Path file) {
    Credentials credentials = rotating(() -> Texts.read("token file", file, MAX_TOKEN_FILE_BYTES));
    if (credentials.header == null) {
      Threads.LOG.log(
          WARNING, "the token file " + file + " is empty, so the client sends no token");
    }
    return credentials;
  }

  private static String bearer(String text) {
    String token = Texts.withoutInvisible(text);
    if (!token.chars().allMatch(c -> c >= ' ' && c <= '~')) {
      throw new IllegalArgumentException(
          "the token has several lines or an unknown encoding; keep only the token, in UTF-8");
    }
    if (token.isEmpty()) {
      return null;
    }
    return token.contains(" ") ? token : "Bearer " + token;
  }

  /** Returns null if the client has no credentials. */
  String header() {
    return header;
  }

  boolean canChange() {
    return source != null;
  }

  /** Reads the token again. This may block, and keeps the previous token if it fails. */
  void refresh() {
    if (source == null || !isRefreshing.compareAndSet(false, true)) {
      return;
    }
    try {
      String fresh = bearer(source.token());
      // A file is briefly empty while it is rewritten.
      if (fresh != null) {
        header = fresh;
      }
    } catch (IOException | RuntimeException e) {
      Threads.LOG.log(WARNING, "cannot obtain a new token, so the previous one is used", e);
    } finally {
      isRefreshing.set(false);
    }
  }
}
