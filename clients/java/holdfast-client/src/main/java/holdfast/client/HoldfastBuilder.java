package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/** The settings of a {@link Holdfast} client. A setting takes precedence over its variable. */
public final class HoldfastBuilder {
  private static final String LOCAL_ENDPOINTS =
      "http://127.0.0.1:2379,http://127.0.0.1:22379,http://127.0.0.1:32379";

  private final Map<String, String> environment;
  private final List<WorkObserver> observers = new ArrayList<>();
  private String endpoints;
  private String preferred;
  private long ttlMs = 15_000;
  private Duration margin;
  private long timeoutMs = 10_000;
  private String owner;
  private Map<String, String> labels = Map.of();
  private Supplier<Credentials> credentials;
  private SSLContext sslContext;
  private Path caFile;
  private Path certFile;
  private Path keyFile;
  private Nodes.Resolver resolver = InetAddress::getAllByName;

  HoldfastBuilder(Map<String, String> environment) {
    this.environment = environment;
  }

  /**
   * Sets the nodes' URLs, instead of {@code HOLDFAST_ENDPOINTS}. Commas also separate URLs. A path
   * such as {@code /ns/staging/billing} selects a namespace, and must be the same in all URLs.
   */
  public HoldfastBuilder endpoints(String... urls) {
    return endpoints(List.of(urls));
  }

  /** Like {@link #endpoints(String...)}. */
  public HoldfastBuilder endpoints(List<String> urls) {
    endpoints = String.join(",", urls);
    return this;
  }

  /**
   * Sets the endpoints to use whenever possible, such as the nodes in the same zone. They may omit
   * the path of the namespace.
   */
  public HoldfastBuilder preferredEndpoints(List<String> urls) {
    preferred = String.join(",", urls);
    return this;
  }

  /**
   * Sets the time after which the lock of a crashed holder passes on. The default is 15 seconds.
   */
  public HoldfastBuilder ttl(Duration ttl) {
    ttlMs = Clock.ttlMillis(ttl);
    return this;
  }

  /**
   * Sets how long a holder has to stop its work, which is a fifth of the TTL by default and half of
   * it at most. A lock or worker with another TTL gets the same fraction.
   */
  public HoldfastBuilder margin(Duration margin) {
    this.margin = Objects.requireNonNull(margin);
    return this;
  }

  /**
   * Sets how long a call is retried while the cluster is unavailable. The default is 10 seconds.
   */
  public HoldfastBuilder timeout(Duration timeout) {
    timeoutMs = Clock.millis("the timeout", timeout);
    return this;
  }

  /** Sets the name that operators see for this client. The default is {@code user@host:pid}. */
  public HoldfastBuilder owner(String owner) {
    this.owner = Objects.requireNonNull(owner);
    return this;
  }

  /** Sets labels that operators see beside the owner. */
  public HoldfastBuilder labels(Map<String, String> labels) {
    this.labels = Map.copyOf(labels);
    return this;
  }

  /** Sets an API token, instead of {@code HOLDFAST_AUTH_TOKEN}. */
  public HoldfastBuilder token(String token) {
    return credentials(() -> Credentials.token(token));
  }

  /** Obtains a token now, every 10 seconds, and when the cluster rejects the current token. */
  public HoldfastBuilder tokenSupplier(Supplier<String> supplier) {
    return credentials(() -> Credentials.rotating(supplier::get));
  }

  /** Like {@link #tokenSupplier}, for a file, instead of {@code HOLDFAST_AUTH_TOKEN_FILE}. */
  public HoldfastBuilder tokenFile(Path file) {
    return credentials(() -> Credentials.file(file));
  }

  /** Sets a login, instead of {@code HOLDFAST_USER} and {@code HOLDFAST_PASSWORD}. */
  public HoldfastBuilder login(String user, String password) {
    return credentials(() -> Credentials.login(user, password));
  }

  private HoldfastBuilder credentials(Supplier<Credentials> source) {
    if (credentials != null) {
      throw new IllegalStateException("set only one of token, tokenSupplier, tokenFile and login");
    }
    credentials = source;
    return this;
  }

  /** Sets the PEM file of the CAs to trust, instead of {@code HOLDFAST_CACERT}. */
  public HoldfastBuilder caFile(Path file) {
    caFile = Objects.requireNonNull(file);
    return this;
  }

  /** Sets the client's PEM files, instead of {@code HOLDFAST_CERT} and {@code HOLDFAST_KEY}. */
  public HoldfastBuilder certificate(Path certFile, Path keyFile) {
    this.certFile = Objects.requireNonNull(certFile);
    this.keyFile = Objects.requireNonNull(keyFile);
    return this;
  }

  /** Sets the context for TLS, instead of the PEM files. */
  public HoldfastBuilder sslContext(SSLContext context) {
    sslContext = Objects.requireNonNull(context);
    return this;
  }

  /** Adds a hook that observes holds, items and runs. */
  public HoldfastBuilder observer(WorkObserver observer) {
    observers.add(Objects.requireNonNull(observer));
    return this;
  }

  HoldfastBuilder resolver(Nodes.Resolver resolver) {
    this.resolver = resolver;
    return this;
  }

  /**
   * Returns the client. It connects when it is first used.
   *
   * @throws IllegalArgumentException if a setting or variable is invalid, or a file is unusable
   */
  public Holdfast connect() {
    var core = new Core(settings(), resolver);
    core.observers.addAll(observers);
    return new Holdfast(core);
  }

  Settings settings() {
    long marginMs = margin == null ? ttlMs / 5 : Clock.millis("the margin", margin);
    if (marginMs > ttlMs / 2) {
      throw new IllegalArgumentException(
          "the margin of " + marginMs + " ms must be at most half of the TTL of " + ttlMs + " ms");
    }
    if (timeoutMs == 0) {
      throw new IllegalArgumentException("the timeout must not be zero");
    }
    Path ca = caFile == null ? file("HOLDFAST_CACERT") : caFile;
    Path cert = certFile == null ? file("HOLDFAST_CERT") : certFile;
    Path key = certFile == null ? file("HOLDFAST_KEY") : keyFile;
    boolean hasTls = sslContext != null || ca != null || cert != null;
    String listed = endpoints == null ? variable("HOLDFAST_ENDPOINTS") : endpoints;
    boolean isGuessed = endpoints == null && listed.isEmpty();
    List<Endpoint> all = Endpoint.parseAll(isGuessed ? LOCAL_ENDPOINTS : listed, hasTls);
    if (all.isEmpty()) {
      throw new IllegalArgumentException(
          "endpoints must contain a URL, such as http://127.0.0.1:2379");
    }
    checkOneNamespace(all);
    Credentials chosen = credentials == null ? credentialsFromEnvironment() : credentials.get();
    if (hasTls
        && !isGuessed
        && chosen.header() != null
        && !all.stream().allMatch(Endpoint::isSecure)) {
      Threads.LOG.log(
          WARNING,
          "TLS is configured, but the credentials are sent unencrypted to the http:// endpoints; use https:// instead");
    }
    if (!variable("HOLDFAST_DISCOVER").strip().matches("(?i)|false|0|no|off")) {
      Threads.LOG.log(
          WARNING,
          "the Java client does not support HOLDFAST_DISCOVER; list every member, or use a load balancer");
    }
    Supplier<SSLContext> tls =
        all.stream().anyMatch(Endpoint::isSecure) ? tls(ca, cert, key) : null;
    String name = owner == null ? defaultOwner() : owner;
    return new Settings(
        all,
        preferredAmong(all, hasTls),
        isGuessed,
        ttlMs,
        marginMs,
        timeoutMs,
        name,
        labels,
        chosen,
        tls);
  }

  /** A failover to another namespace would grant a second lock of the same name. */
  private static void checkOneNamespace(List<Endpoint> all) {
    Endpoint first = all.get(0);
    for (Endpoint other : all) {
      if (!other.namespace().equals(first.namespace())) {
        throw new IllegalArgumentException(
            "all endpoints must have the same path, which selects the namespace, but "
                + (first + " and " + other + " differ"));
      }
    }
  }

  private Supplier<SSLContext> tls(Path ca, Path cert, Path key) {
    try {
      if (sslContext == null && (ca != null || cert != null)) {
        return new PemFiles(ca, cert, key);
      }
      SSLContext context = sslContext == null ? SSLContext.getDefault() : sslContext;
      return () -> context;
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("the JVM's default TLS settings are unusable", e);
    }
  }

  private List<Endpoint> preferredAmong(List<Endpoint> all, boolean hasTls) {
    String fallback = endpoints == null ? variable("HOLDFAST_PREFERRED_ENDPOINTS") : "";
    List<Endpoint> wanted =
        Endpoint.parseAll(preferred == null ? fallback : preferred, hasTls).stream()
            .map(one -> one.orIn(all.get(0).namespace()))
            .toList();
    if (!all.containsAll(wanted)) {
      throw new IllegalArgumentException(
          "the preferred endpoints " + wanted + " must be among the endpoints " + all);
    }
    return wanted.isEmpty() ? all : wanted;
  }

  private Credentials credentialsFromEnvironment() {
    String token = Texts.withoutInvisible(variable("HOLDFAST_AUTH_TOKEN"));
    Path tokenFile = file("HOLDFAST_AUTH_TOKEN_FILE");
    String user = variable("HOLDFAST_USER");
    if (!token.isEmpty()) {
      return Credentials.token(token);
    } else if (tokenFile != null) {
      return Credentials.file(tokenFile);
    } else if (!user.isEmpty()) {
      return Credentials.login(user, variable("HOLDFAST_PASSWORD"));
    }
    return Credentials.none();
  }

  /** A value keeps its line end if it comes from a file with CRLF, or from a secret. */
  private String variable(String name) {
    return environment.getOrDefault(name, "").replaceFirst("[\\r\\n]+$", "");
  }

  private Path file(String name) {
    return variable(name).isEmpty() ? null : Path.of(variable(name));
  }

  private String defaultOwner() {
    String user = Texts.head(System.getProperty("user.name", "?"), 64);
    return user + "@" + Texts.head(hostName(), 128) + ":" + ProcessHandle.current().pid();
  }

  /** {@code getLocalHost} asks DNS, which can take seconds, so the variables come first. */
  private String hostName() {
    String known = environment.getOrDefault("HOSTNAME", variable("COMPUTERNAME"));
    try {
      return known.isEmpty() ? InetAddress.getLocalHost().getHostName() : known;
    } catch (UnknownHostException e) {
      return "unknown";
    }
  }
}
