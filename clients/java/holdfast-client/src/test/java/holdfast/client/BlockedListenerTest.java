package holdfast.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

class BlockedListenerTest extends ClientFixture {
  @Test
  void blockedListenersDoNotHideOtherLosses() throws Exception {
    Holdfast hf = client();
    var told = new CountDownLatch(10);
    var finish = new CompletableFuture<Boolean>();
    closedLater(() -> finish.complete(true));
    for (int i = 0; i < 10; i++) {
      Held held = hf.lock(name + i).acquire();
      held.onLost(
          loss -> {
            told.countDown();
            finish.join();
          });
      lose(held);
    }
    await(told);
  }
}
