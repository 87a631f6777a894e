package holdfast.testing;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Loopback ports that stay reserved while nothing listens on them, so a killed node can restart.
 *
 * <p>A process reserves a block of ports by listening on the block's first port until it exits. The
 * blocks are those of {@code test/e2e/harness/ports.ts}, so the suites can run at the same time.
 */
public final class Ports {
  static final String HOST = "127.0.0.1";

  private static final int BLOCKS_FROM = 12_000;
  private static final int BLOCKS = 140;
  private static final int BLOCK_SIZE = 64;

  /** The garbage collector would close a socket that nothing refers to. */
  private static final List<ServerSocket> reservations = new ArrayList<>();

  private static int next;
  private static int end;

  private Ports() {}

  /** Returns a free port that no other test will use. */
  public static synchronized int reserve() {
    while (true) {
      if (next == end) reserveBlock();
      int port = next++;
      if (isFree(port)) return port;
    }
  }

  /**
   * The probe must not listen. A process that another thread is starting shares the probe for a
   * moment, and would keep the port in use after the probe is closed.
   */
  private static boolean isFree(int port) {
    try (var probe = new Socket(Proxy.NO_PROXY)) {
      probe.setReuseAddress(true);
      probe.bind(address(port));
      return true;
    } catch (IOException inUse) {
      return false;
    }
  }

  private static void reserveBlock() {
    long start = ProcessHandle.current().pid() * 7 + reservations.size();
    for (int tried = 0; tried < BLOCKS; tried++) {
      int first = BLOCKS_FROM + (int) ((start + tried) % BLOCKS) * BLOCK_SIZE;
      Optional<ServerSocket> reservation = listen(first);
      if (reservation.isEmpty()) continue;
      reservations.add(reservation.get());
      next = first + 1;
      end = first + BLOCK_SIZE;
      return;
    }
    throw new IllegalStateException("other tests have reserved all ports");
  }

  static InetSocketAddress address(int port) throws IOException {
    return new InetSocketAddress(InetAddress.getByAddress(new byte[] {127, 0, 0, 1}), port);
  }

  /** Returns a socket that listens on the port, or nothing if the port is in use. */
  static Optional<ServerSocket> listen(int port) {
    ServerSocket socket = Unchecked.get(ServerSocket::new);
    try {
      socket.bind(address(port), 1024);
      return Optional.of(socket);
    } catch (IOException inUse) {
      Unchecked.run(socket::close);
      return Optional.empty();
    }
  }
}
