package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;

/** Parses the Server-Sent Events that a node writes into the body of a response. */
final class EventReader {
  /**
   * A complete message.
   *
   * @param id the revision, or 0 if the message has none
   * @param event the type, or an empty string
   * @param data null if the message has no data
   */
  record Message(long id, String event, Fields data) {}

  private final InputStream in;
  private final boolean isChunked;
  private final byte[] buffer = new byte[8192];
  private int position;
  private int limit;
  private int leftInChunk;
  private volatile long waitingSinceMs = Clock.NEVER;

  EventReader(InputStream in, boolean isChunked) {
    this.in = in;
    this.isChunked = isChunked;
  }

  /** Throws an exception at the end of the stream, and discards a message that was cut off. */
  Message read() throws IOException {
    long id = 0;
    String event = "";
    Fields data = null;
    for (String line = line(); !line.isEmpty(); line = line()) {
      if (line.startsWith("id: ")) {
        id = revision(line.substring(4));
      } else if (line.startsWith("event: ")) {
        event = line.substring(7);
      } else if (line.startsWith("data: ")) {
        data = Fields.from(Json.read(line.substring(6).getBytes(UTF_8)));
      }
    }
    return new Message(id, event, data);
  }

  /** How long a read has been waiting for bytes. The time between two reads does not count. */
  long silentMs() {
    return Math.max(0, Clock.now() - waitingSinceMs);
  }

  private static long revision(String text) throws IOException {
    try {
      return Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw new ProtocolException("the ID of an event is not a revision");
    }
  }

  private String line() throws IOException {
    var line = new ByteArrayOutputStream();
    while (true) {
      int start = position;
      while (position < limit && buffer[position] != '\n') {
        position++;
      }
      line.write(buffer, start, position - start);
      if (position < limit) {
        position++;
        return line.toString(UTF_8);
      }
      fill();
    }
  }

  private void fill() throws IOException {
    waitingSinceMs = Clock.now();
    if (isChunked && leftInChunk == 0) {
      leftInChunk = HttpResponse.nextChunkSize(in);
      if (leftInChunk == 0) {
        throw new EOFException("the node has closed the stream");
      }
    }
    position = 0;
    limit = in.read(buffer, 0, isChunked ? Math.min(leftInChunk, buffer.length) : buffer.length);
    if (limit < 0) {
      throw new EOFException("the connection was closed");
    }
    leftInChunk -= isChunked ? limit : 0;
    waitingSinceMs = Clock.NEVER;
  }
}
