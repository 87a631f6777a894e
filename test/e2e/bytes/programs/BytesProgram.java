import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.client.Codec;
import holdfast.client.Holdfast;
import holdfast.client.ItemSelection;
import holdfast.client.WorkQueue;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;

/** The Java client's program. ../program.ts describes the protocol. */
public final class BytesProgram {
  private BytesProgram() {}

  private static <T> T take(WorkQueue<T> queue) throws Exception {
    var value = new CompletableFuture<T>();
    try (var worker =
        queue
            .worker(item -> value.complete(item.value()))
            .onError(value::completeExceptionally)
            .start()) {
      return value.get();
    }
  }

  private static Object run(Holdfast hf, String command, String name, byte[] data)
      throws Exception {
    return switch (command) {
      case "put" -> hf.kv().put(name, data);
      case "get" -> hf.kv().get(name).orElseThrow().bytes();
      case "push" -> hf.queue(name, Codec.bytes()).push(data);
      case "take" -> take(hf.queue(name, Codec.bytes()));
      case "parse" -> take(hf.queue(name));
      default -> hf.queue(name).purge(ItemSelection.all().inGroup(new String(data, UTF_8)), "");
    };
  }

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    Base64.Decoder decoder = Base64.getDecoder();
    try (var hf = Holdfast.connect()) {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String[] words = line.split(" ", -1);
        String name = new String(decoder.decode(words[1]), UTF_8);
        Object result = run(hf, words[0], name, decoder.decode(words[2]));
        byte[] bytes = result instanceof byte[] raw ? raw : result.toString().getBytes(UTF_8);
        System.out.println(Base64.getEncoder().encodeToString(bytes));
      }
    }
  }
}
