package example;

import static org.awaitility.Awaitility.await;

import holdfast.client.WorkQueue;
import holdfast.junit.HoldfastTest;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Runs the application against a temporary cluster of its own. */
@SpringBootTest
@HoldfastTest
@ExtendWith(OutputCaptureExtension.class)
class ShopTest {
  @Autowired WorkQueue<String> orders;

  @Test
  void shipsAnOrder(CapturedOutput output) {
    orders.push("a kettle");
    await().atMost(Duration.ofMinutes(1)).until(() -> output.getOut().contains("shipped a kettle"));
  }
}
