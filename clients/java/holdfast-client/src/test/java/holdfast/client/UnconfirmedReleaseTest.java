package holdfast.client;

import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.testing.TcpProxy;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;
import org.junit.jupiter.api.Test;

class UnconfirmedReleaseTest extends ClientFixture {
  private DistributedLock lockOf(Holdfast hf) {
    return hf.lock(name).ttl(ofMinutes(10));
  }

  /** Collects the warnings about unconfirmed releases of this test's locks. */
  private List<String> unconfirmed() {
    List<String> messages = new CopyOnWriteArrayList<>();
    var handler =
        new StreamHandler() {
          @Override
          public synchronized void publish(LogRecord entry) {
            if (entry.getMessage().startsWith("the release of " + name)) {
              messages.add(entry.getMessage());
            }
          }
        };
    Logger log = Logger.getLogger("holdfast");
    log.addHandler(handler);
    closedLater(() -> log.removeHandler(handler));
    return messages;
  }

  @Test
  void anUnconfirmedReleaseOrWithdrawalIsLogged() throws Exception {
    List<String> messages = unconfirmed();
    lockOf(client()).acquire();
    TcpProxy proxy = proxy();
    Holdfast hf = clientBehind(proxy);
    hf.lock(name + "-held").ttl(ofMinutes(10)).acquire();
    hf.lock(name + "-released").acquire().close();
    lose(hf.lock(name + "-lost").acquire());
    queued(lockOf(hf)::acquire);
    proxy.reject("lease.revoke", "PERMISSION_DENIED");
    hf.close();
    assertThat(messages)
        .satisfiesExactly(
            held -> assertThat(held).contains(name + "-held was not confirmed"),
            waiting -> assertThat(waiting).contains(name + " was not confirmed"));
  }

  @Test
  void aConfirmedReleaseOrWithdrawalIsNotLogged() throws Exception {
    List<String> messages = unconfirmed();
    Holdfast hf = client();
    lockOf(hf).acquire();
    queued(lockOf(hf)::acquire);
    hf.close();
    assertThat(messages).isEmpty();
  }
}
