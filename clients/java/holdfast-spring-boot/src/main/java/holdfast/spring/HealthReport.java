package holdfast.spring;

import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import holdfast.client.WorkerStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;

/** The health of the application's clients, without the classes of a version of Actuator. */
record HealthReport(boolean isUp, Map<String, Object> details) {
  /** Long enough for an election in the cluster, and for a try at three nodes. */
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** With several clients, the details are grouped by the names of their beans. */
  static HealthReport of(ListableBeanFactory beans) {
    boolean workersAffectHealth = beans.getBean(HoldfastProperties.class).workers().affectHealth();
    Map<String, HealthReport> reports = new LinkedHashMap<>();
    BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, Holdfast.class, false, true)
        .forEach((name, client) -> reports.put(name, of(client, workersAffectHealth)));
    if (reports.size() == 1) {
      return reports.values().iterator().next();
    }
    Map<String, Object> details = new LinkedHashMap<>();
    reports.forEach((name, report) -> details.put(name, report.details()));
    return new HealthReport(reports.values().stream().allMatch(HealthReport::isUp), details);
  }

  private static HealthReport of(Holdfast client, boolean workersAffectHealth) {
    Map<String, Object> details = new LinkedHashMap<>();
    try {
      client.ping(TIMEOUT);
      details.put("cluster", "available");
    } catch (HoldfastException e) {
      boolean isDenied = e.code().equals("NOT_AUTHENTICATED");
      details.put("cluster", isDenied ? "access denied" : "unavailable");
      details.put("error", e.getMessage());
    }
    boolean isUp = !details.containsKey("error");
    List<Map<String, String>> workers = new ArrayList<>();
    for (WorkerStatus worker : client.workers()) {
      workers.add(describe(worker));
      isUp &= !workersAffectHealth || worker.state() == WorkerStatus.State.RUNNING;
    }
    details.put("workers", workers);
    return new HealthReport(isUp, details);
  }

  private static Map<String, String> describe(WorkerStatus worker) {
    Map<String, String> details = new LinkedHashMap<>();
    details.put("name", worker.name());
    details.put("state", worker.state().name().toLowerCase(Locale.ROOT));
    worker.error().ifPresent(error -> details.put("error", describe(error)));
    return details;
  }

  private static String describe(Throwable error) {
    return error + (error.getCause() == null ? "" : "; caused by " + error.getCause());
  }
}
