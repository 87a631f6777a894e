package holdfast.spring;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties under "holdfast". Each is named like its variable, so Spring's order of property
 * sources alone decides between the two.
 *
 * @param endpoints URLs of the nodes. A path such as /ns/staging selects a namespace. The default
 *     is the local development cluster.
 * @param preferredEndpoints Endpoints to use whenever possible, such as the nodes in the same zone.
 * @param authToken API token. Takes precedence over a token file and a user.
 * @param authTokenFile File that contains an API token. Takes precedence over a user.
 * @param user User name for a login.
 * @param password Password for a login.
 * @param cacert PEM file of the CAs to trust.
 * @param cert PEM file of the client's certificate.
 * @param key PEM file of the client's private key.
 * @param sslBundle Name of an SSL bundle to use instead of the PEM files.
 * @param ttl Time after which the lock of a crashed holder passes on. The default is 15 seconds.
 * @param margin Time that a holder has to stop its work. The default is a fifth of the TTL.
 * @param timeout Time for which a call is retried in an outage. The default is 10 seconds.
 * @param owner Name that operators see for this client. The default is user@host:pid.
 * @param labels Labels that operators see beside the owner.
 * @param drainTime Time that handlers and ShedLock methods have to finish at shutdown.
 * @param workers Settings of the workers.
 */
@ConfigurationProperties("holdfast")
record HoldfastProperties(
    List<String> endpoints,
    List<String> preferredEndpoints,
    String authToken,
    String authTokenFile,
    String user,
    String password,
    String cacert,
    String cert,
    String key,
    String sslBundle,
    Duration ttl,
    Duration margin,
    Duration timeout,
    String owner,
    Map<String, String> labels,
    @DefaultValue("20s") Duration drainTime,
    @DefaultValue Workers workers) {

  /**
   * The properties under "holdfast.workers".
   *
   * @param enabled Whether to start the DeclaredWorker beans when the application is ready.
   * @param affectHealth Whether a failing or stopped worker makes the health indicator DOWN. If
   *     false, the worker appears only in the details.
   */
  record Workers(
      @DefaultValue("true") boolean enabled, @DefaultValue("true") boolean affectHealth) {}

  HoldfastProperties {
    if (drainTime.isNegative()) {
      throw new IllegalArgumentException("holdfast.drain-time must not be negative");
    }
  }

  /** Returns the environment with the properties as variables, for the client to interpret. */
  Map<String, String> variables(Map<String, String> environment) {
    Map<String, String> variables = new HashMap<>();
    variables.put("HOLDFAST_ENDPOINTS", joined(endpoints));
    variables.put("HOLDFAST_PREFERRED_ENDPOINTS", joined(preferredEndpoints));
    variables.put("HOLDFAST_AUTH_TOKEN", authToken);
    variables.put("HOLDFAST_AUTH_TOKEN_FILE", authTokenFile);
    variables.put("HOLDFAST_USER", user);
    variables.put("HOLDFAST_PASSWORD", password);
    variables.put("HOLDFAST_CACERT", cacert);
    variables.put("HOLDFAST_CERT", cert);
    variables.put("HOLDFAST_KEY", key);
    variables.values().removeIf(Objects::isNull);
    environment.forEach(variables::putIfAbsent);
    return variables;
  }

  private static String joined(List<String> urls) {
    return urls == null ? null : String.join(",", urls);
  }

  /** Omits the secrets. */
  @Override
  public String toString() {
    return "HoldfastProperties";
  }
}
