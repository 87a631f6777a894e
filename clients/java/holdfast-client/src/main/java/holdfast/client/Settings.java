package holdfast.client;

import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/**
 * The settings of a client, after the builder has applied the variables and the defaults.
 *
 * @param isGuessed whether the endpoints are the default ones
 * @param marginMs the margin for {@code ttlMs}; other TTLs get the same fraction
 * @param tls null if no endpoint uses TLS
 */
record Settings(
    List<Endpoint> endpoints,
    List<Endpoint> preferred,
    boolean isGuessed,
    long ttlMs,
    long marginMs,
    long timeoutMs,
    String owner,
    Map<String, String> labels,
    Credentials credentials,
    Supplier<SSLContext> tls) {

  /** Returns the namespace that all endpoints share, or "". */
  String namespace() {
    return endpoints.get(0).namespace();
  }

  /** Returns the parameters that describe a new lease. */
  Fields lease(long leaseTtlMs) {
    return Fields.of("ttlMs", leaseTtlMs)
        .with("owner", owner)
        .with("labels", labels.isEmpty() ? null : labels);
  }

  long marginFor(long leaseTtlMs) {
    return leaseTtlMs * marginMs / ttlMs;
  }
}
