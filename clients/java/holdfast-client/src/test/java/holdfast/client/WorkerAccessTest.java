package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.testing.TestCluster;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

class WorkerAccessTest extends WorkerFixture {
  @Test
  void workersNeedOnlyTheirOwnPermissionAndFailWithoutIt() throws Exception {
    try (TestCluster secure = TestCluster.startTls(1);
        Holdfast root = new HoldfastBuilder(secure.environment()).timeout(LONG).connect()) {
      root.call("user.add", Map.of("user", "app"));
      root.call("role.add", Map.of("role", "app"));
      root.call(
          "role.grant", Map.of("role", "app", "prefix", "app/", "verbs", List.of("work", "lock")));
      root.call("user.grant", Map.of("user", "app", "role", "app"));
      String token = (String) root.call("token.create", Map.of("user", "app")).get("token");
      try (Holdfast app =
          new HoldfastBuilder(secure.environment()).token(token).timeout(LONG).connect()) {
        assertDenied(start(app.queue("other").worker(item -> {})));
        assertDenied(start(app.election("other").worker("a", term -> {})));
        assertThatThrownBy(() -> app.job("other").cron(JobTest.RARELY).worker(run -> {}).start())
            .matches(error -> hasCode(error, "PERMISSION_DENIED"));
        assertThat(errors).allMatch(error -> hasCode(error, "PERMISSION_DENIED")).isNotEmpty();
        errors.clear();

        // The checks for a purge and a stop must be permitted too.
        var handled = new CountDownLatch(2);
        Worker items =
            start(
                app.queue("app/q")
                    .worker(
                        item -> {
                          ((ClaimedItem<?>) item).verify();
                          item.ack();
                          handled.countDown();
                        }));
        Worker runs =
            start(
                app.job("app/j")
                    .cron(JobTest.RARELY)
                    .worker(
                        run -> {
                          ((ClaimedRun) run).verify();
                          run.finish();
                          handled.countDown();
                        }));
        root.queue("app/q").push("a");
        root.call("job.run", Map.of("job", "app/j"));
        until(handled);

        root.call("user.revoke", Map.of("user", "app", "role", "app"));
        assertDenied(items);
        assertDenied(runs);
      }
    }
  }

  private static void assertDenied(Worker worker) {
    assertThatThrownBy(worker::await).matches(error -> hasCode(error, "PERMISSION_DENIED"));
  }
}
