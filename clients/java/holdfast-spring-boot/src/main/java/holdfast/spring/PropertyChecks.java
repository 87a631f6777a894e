package holdfast.spring;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.Map.entry;

import holdfast.client.Logging;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Fails the start for properties that Spring would silently ignore or misread. It runs before any
 * bean can fail because of them. A name that may belong to the application or to another program
 * causes only a warning. The value of an unknown property may be a secret, so it is never shown.
 */
final class PropertyChecks implements BeanFactoryPostProcessor {
  private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("holdfast");

  /** A test compares this list with the metadata of {@link HoldfastProperties}. */
  static final List<String> KNOWN =
      List.of(
          "endpoints",
          "preferred-endpoints",
          "auth-token",
          "auth-token-file",
          "user",
          "password",
          "cacert",
          "cert",
          "key",
          "ssl-bundle",
          "ttl",
          "margin",
          "timeout",
          "owner",
          "labels",
          "drain-time",
          "workers.enabled",
          "workers.affect-health");

  private static final Set<String> COLLECTIONS =
      Set.of("endpoints", "preferred-endpoints", "labels");
  private static final List<String> DURATIONS = List.of("ttl", "margin", "timeout", "drain-time");

  /** Names from the client's builder and from other libraries, without their separators. */
  private static final Map<String, String> MISTAKES =
      Map.ofEntries(
          entry("endpoint", "endpoints"),
          entry("url", "endpoints"),
          entry("urls", "endpoints"),
          entry("token", "auth-token"),
          entry("tokenfile", "auth-token-file"),
          entry("username", "user"),
          entry("cafile", "cacert"),
          entry("certificate", "cert"),
          entry("drain", "drain-time"),
          entry("workerenabled", "workers.enabled"));

  record Problem(String message, boolean isFatal) {}

  private final Environment environment;

  PropertyChecks(Environment environment) {
    this.environment = environment;
  }

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    Set<Problem> problems = problems();
    problems.stream()
        .filter(problem -> !problem.isFatal())
        .forEach(problem -> Logging.logger().log(WARNING, problem.message()));
    List<String> errors = problems.stream().filter(Problem::isFatal).map(Problem::message).toList();
    if (!errors.isEmpty()) {
      throw new IllegalStateException(String.join("\n", errors));
    }
  }

  Set<Problem> problems() {
    Set<Problem> problems = new LinkedHashSet<>();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names) {
        boolean areVariables =
            source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource;
        names.stream()
            .filter(PREFIX::isAncestorOf)
            .map(name -> areVariables ? checkVariable(name) : checkProperty(name))
            .forEach(problem -> problem.ifPresent(problems::add));
      }
    }
    DURATIONS.forEach(property -> checkUnit(property).ifPresent(problems::add));
    return problems;
  }

  private static Optional<Problem> checkProperty(ConfigurationPropertyName name) {
    if (KNOWN.stream().anyMatch(known -> covers(known, name))) {
      return Optional.empty();
    }
    String letters = letters(name);
    if (letters.equals("namespace")) {
      String remedy = "add the path /ns/NAME to each URL in holdfast.endpoints";
      return Optional.of(new Problem("Holdfast has no property " + name + "; " + remedy, true));
    }
    String meant =
        KNOWN.stream()
            .filter(known -> letters(PREFIX.append(known)).equals(letters))
            .findFirst()
            .orElse(MISTAKES.get(letters));
    if (meant != null) {
      return Optional.of(
          new Problem("Holdfast has no property " + name + "; use holdfast." + meant, true));
    }
    String remedy = "use one of " + String.join(", ", KNOWN);
    return Optional.of(
        new Problem("Holdfast ignores the unknown property " + name + "; " + remedy, false));
  }

  private static boolean covers(String known, ConfigurationPropertyName name) {
    ConfigurationPropertyName full = PREFIX.append(known);
    return full.equals(name) || (COLLECTIONS.contains(known) && full.isAncestorOf(name));
  }

  /**
   * Nodes, the command and Kubernetes have many variables with the same prefix, and a placeholder
   * can refer to any other. Therefore, only a common mistake for an unset property is reported. The
   * start fails only if the mistake would let a process take work that it must leave alone.
   */
  private Optional<Problem> checkVariable(ConfigurationPropertyName name) {
    String meant = MISTAKES.get(letters(name));
    if (meant == null || isSet(PREFIX.append(meant))) {
      return Optional.empty();
    }
    boolean isFatal = meant.equals("workers.enabled");
    String what = isFatal ? "Holdfast has no variable " : "Holdfast ignores the variable ";
    return Optional.of(
        new Problem(what + variable(name) + "; use " + variable(PREFIX.append(meant)), isFatal));
  }

  private boolean isSet(ConfigurationPropertyName name) {
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source.getConfigurationProperty(name) != null
          || source.getConfigurationProperty(name.append("[0]")) != null) {
        return true;
      }
    }
    return false;
  }

  private Optional<Problem> checkUnit(String property) {
    Bindable<String> text = UnrelatedVariables.restrict(Bindable.of(String.class));
    String value = Binder.get(environment).bind("holdfast." + property, text).orElse("");
    if (!value.matches("\\+?0*[1-9]\\d*")) {
      return Optional.empty();
    }
    String message = "holdfast.%1$s=%2$s has no unit; write %2$ss for seconds, or %2$sms";
    return Optional.of(new Problem(message.formatted(property, value), true));
  }

  private static String letters(ConfigurationPropertyName name) {
    return name.subName(1).toString().replaceAll("\\[\\d+]|[^a-z]", "");
  }

  private static String variable(ConfigurationPropertyName name) {
    return name.toString().replaceAll("[.-]", "_").toUpperCase(Locale.ROOT);
  }
}
