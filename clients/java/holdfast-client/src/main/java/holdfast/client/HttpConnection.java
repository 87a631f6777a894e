package holdfast.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

/**
 * A connection that carries one request at a time. Its calls block until they complete, the thread
 * is interrupted, or another thread closes the connection.
 *
 * <p>The JDK's HTTP clients cannot dial a chosen address of a name, so they would keep returning to
 * a frozen node behind a name with several addresses.
 */
final class HttpConnection {
  private static final AtomicLong LAST_ID = new AtomicLong();

  /** Orders the connections, so that a set without locks can hold them. */
  final long id = LAST_ID.incrementAndGet();

  private final Endpoint endpoint;
  private final SocketChannel channel;
  private InputStream in;
  private OutputStream out;
  private long idleSinceMs;

  HttpConnection(Endpoint endpoint) throws IOException {
    this.endpoint = endpoint;
    this.channel = SocketChannel.open();
  }

  boolean isConnected() {
    return out != null;
  }

  void connect(InetAddress address, Supplier<SSLContext> tls) throws IOException {
    Socket socket = channel.socket();
    socket.setTcpNoDelay(true);
    channel.connect(new InetSocketAddress(address, endpoint.port()));
    if (endpoint.isSecure()) {
      String name = endpoint.host().replaceAll("[\\[\\]]|\\.$", "");
      var secure =
          (SSLSocket)
              tls.get().getSocketFactory().createSocket(socket, name, endpoint.port(), true);
      SSLParameters parameters = secure.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      secure.setSSLParameters(parameters);
      secure.startHandshake();
      socket = secure;
    }
    in = new BufferedInputStream(socket.getInputStream());
    out = socket.getOutputStream();
  }

  /** {@code authorization} and {@code knownLease} may be null. */
  HttpResponse post(String path, String authorization, String knownLease, byte[] body)
      throws IOException {
    try {
      out.write(request(path, authorization, knownLease, body));
    } catch (IOException e) {
      return earlyRejection(e);
    }
    return response();
  }

  HttpResponse get(String path) throws IOException {
    out.write((head("GET", path) + "\r\n\r\n").getBytes(ISO_8859_1));
    return response();
  }

  private HttpResponse response() throws IOException {
    HttpResponse response = HttpResponse.read(in);
    idleSinceMs = Clock.now();
    return response;
  }

  /** Like {@link #post}, but leaves the body of the response in {@link #input}. */
  HttpResponse.Head begin(String path, String authorization, byte[] body) throws IOException {
    out.write(request(path, authorization, null, body));
    return HttpResponse.head(in);
  }

  InputStream input() {
    return in;
  }

  /** Every request gets its namespace here, so that no caller can omit the namespace. */
  private String head(String method, String path) {
    String target = endpoint.path() + path;
    return method + " " + target + " HTTP/1.1\r\nHost: " + endpoint.host() + ":" + endpoint.port();
  }

  private byte[] request(String path, String authorization, String knownLease, byte[] body) {
    String head =
        head("POST", path)
            + (authorization == null ? "" : "\r\nAuthorization: " + authorization)
            + (knownLease == null ? "" : "\r\nHoldfast-Known-Lease: " + knownLease)
            + "\r\nContent-Type: application/json\r\nContent-Length: "
            + body.length
            + "\r\n\r\n";
    byte[] request = Arrays.copyOf(head.getBytes(ISO_8859_1), head.length() + body.length);
    System.arraycopy(body, 0, request, head.length(), body.length);
    return request;
  }

  /** A proxy may reject a large body and close the connection while the body is being sent. */
  private HttpResponse earlyRejection(IOException failedWrite) throws IOException {
    try {
      HttpResponse response = HttpResponse.read(in);
      if (response.status() == 413) {
        return response;
      }
    } catch (IOException e) {
      failedWrite.addSuppressed(e);
    } finally {
      close();
    }
    throw failedWrite;
  }

  long idleMs() {
    return Clock.now() - idleSinceMs;
  }

  boolean isOpen() {
    return channel.isOpen();
  }

  /** Does not block, unlike closing an {@link SSLSocket}. */
  void close() {
    try {
      channel.close();
    } catch (IOException e) {
      // The socket is closed in any case.
    }
  }
}
