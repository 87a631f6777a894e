package holdfast.client;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An HTTP/1.1 response.
 *
 * @param asksToRetry whether the response has a {@code Retry-After} header
 * @param keepsAlive whether the connection can carry another request
 */
@SuppressWarnings("ArrayRecordComponent") // Responses are never compared.
record HttpResponse(int status, boolean asksToRetry, boolean keepsAlive, byte[] body) {
  static final int MAX_BODY_BYTES = 64 << 20;
  private static final int MAX_LINE_BYTES = 16 << 10;
  private static final int MAX_HEADERS = 1000;
  private static final Pattern STATUS_LINE =
      Pattern.compile("HTTP/1\\.([01]) ([1-5][0-9][0-9])( .*)?", Pattern.DOTALL);

  /** The status line and the headers, whose names and values are in lower case. */
  record Head(int status, boolean isHttp11, Map<String, String> headers) {
    String header(String name) {
      return headers.getOrDefault(name, "");
    }

    boolean isChunked() {
      return header("transfer-encoding").endsWith("chunked");
    }

    /** Reads the rest of the response. */
    HttpResponse withBody(InputStream in) throws IOException {
      boolean keepsAlive = isHttp11 && !header("connection").contains("close");
      byte[] body;
      if (status == 204 || status == 304) {
        body = new byte[0];
      } else if (isChunked()) {
        body = chunks(in);
      } else if (headers.containsKey("content-length")) {
        body = exactly(in, size(header("content-length"), 10, MAX_BODY_BYTES));
      } else {
        body = in.readNBytes(MAX_BODY_BYTES);
        keepsAlive = false;
      }
      return new HttpResponse(status, headers.containsKey("retry-after"), keepsAlive, body);
    }
  }

  static HttpResponse read(InputStream in) throws IOException {
    return head(in).withBody(in);
  }

  static Head head(InputStream in) throws IOException {
    Matcher start;
    Map<String, String> headers;
    do {
      start = STATUS_LINE.matcher(line(in));
      if (!start.matches()) {
        throw new ProtocolException("the response is not HTTP/1.1; check the port and the scheme");
      }
      headers = headers(in);
    } while (start.group(2).startsWith("1"));
    return new Head(Integer.parseInt(start.group(2)), start.group(1).equals("1"), headers);
  }

  /** Reads up to the data of a stream's next chunk, past the line end of the previous chunk. */
  static int nextChunkSize(InputStream in) throws IOException {
    String line = line(in);
    return chunkSize(line.isEmpty() ? line(in) : line, Integer.MAX_VALUE);
  }

  private static int chunkSize(String line, int max) throws IOException {
    return size(line.split(";", 2)[0].strip(), 16, max);
  }

  /** Returns the names and values in lower case. */
  private static Map<String, String> headers(InputStream in) throws IOException {
    Map<String, String> headers = new HashMap<>();
    for (int count = 0; count <= MAX_HEADERS; count++) {
      String line = line(in).toLowerCase(Locale.ROOT);
      if (line.isEmpty()) {
        return headers;
      }
      int colon = line.indexOf(':');
      if (colon > 0) {
        headers.put(line.substring(0, colon), line.substring(colon + 1).strip());
      }
    }
    throw new ProtocolException("the response has more than " + MAX_HEADERS + " headers");
  }

  private static byte[] chunks(InputStream in) throws IOException {
    var body = new ByteArrayOutputStream();
    while (true) {
      int size = chunkSize(line(in), MAX_BODY_BYTES - body.size());
      if (size == 0) {
        headers(in); // The trailers.
        return body.toByteArray();
      }
      body.write(exactly(in, size));
      if (!line(in).isEmpty()) {
        throw new ProtocolException("a chunk of the response is longer than its stated size");
      }
    }
  }

  private static int size(String text, int radix, int max) throws IOException {
    try {
      int size = Integer.parseInt(text, radix);
      if (size >= 0 && size <= max) {
        return size;
      }
    } catch (NumberFormatException e) {
      // The message below covers this case too.
    }
    throw new ProtocolException("the response has an invalid length, or exceeds 64 MiB");
  }

  private static byte[] exactly(InputStream in, int size) throws IOException {
    byte[] bytes = in.readNBytes(size);
    if (bytes.length < size) {
      throw new EOFException("the connection was closed during the response");
    }
    return bytes;
  }

  private static String line(InputStream in) throws IOException {
    var line = new StringBuilder();
    for (int b = in.read(); b != '\n'; b = in.read()) {
      if (b < 0) {
        throw new EOFException("the connection was closed without a complete response");
      }
      if (line.length() == MAX_LINE_BYTES) {
        throw new ProtocolException("a line of the response exceeds 16 KiB");
      }
      if (b != '\r') {
        line.append((char) b);
      }
    }
    return line.toString();
  }
}
