package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** Reads the text of settings, and shortens text to the cluster's limits. */
final class Texts {
  /** NUL indicates a wrong encoding, and tabs and line ends separate words, so those are kept. */
  private static final Pattern INVISIBLE =
      Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Z}&&[^\\x00\\t\\n\\r ]]");

  /** A system's bundle of all public CAs is smaller than 1 MiB. */
  private static final int MAX_FILE_BYTES = 64 << 20;

  private Texts() {}

  /** Trims a token or URL, and removes characters such as zero-width and non-breaking spaces. */
  static String withoutInvisible(String text) {
    return INVISIBLE.matcher(text).replaceAll("").strip();
  }

  /** Returns the trimmed text of a UTF-8 file, which may have a byte order mark. */
  static String read(String what, Path file) throws IOException {
    return read(what, file, MAX_FILE_BYTES);
  }

  /** Reads one byte past the limit at most, because the file may be huge or endless. */
  static String read(String what, Path file, int maxBytes) throws IOException {
    byte[] bytes;
    try (InputStream input = Files.newInputStream(file)) {
      bytes = input.readNBytes(maxBytes + 1);
    } catch (IOException e) {
      throw new IOException("cannot read the " + what + ": " + e, e);
    }
    if (bytes.length > maxBytes) {
      throw new IOException(
          "the "
              + what
              + " "
              + file
              + " is larger than "
              + maxBytes / 1024
              + " KiB; check the path");
    }
    String text;
    try {
      text = UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw notUtf8(what, file);
    }
    // UTF-16 without a byte order mark can be valid UTF-8, but it contains NULs.
    if (text.indexOf(0) >= 0) {
      throw notUtf8(what, file);
    }
    return withoutInvisible(text);
  }

  private static IOException notUtf8(String what, Path file) {
    String advice = "save it as UTF-8, not as UTF-16 or Latin-1";
    if (!what.equals("token file")) {
      advice += ". If it is DER or PKCS #12, convert it to PEM";
    }
    return new IOException("the " + what + " " + file + " is not UTF-8 text; " + advice);
  }

  /** Returns the longest start of the text that has at most this many bytes in UTF-8. */
  static String head(String text, int maxBytes) {
    byte[] bytes = text.getBytes(UTF_8);
    int end = Math.min(bytes.length, maxBytes);
    while (end < bytes.length && isContinuation(bytes[end])) {
      end--;
    }
    return new String(bytes, 0, end, UTF_8);
  }

  /** Like {@link #head}, for the end of the text. */
  static String tail(String text, int maxBytes) {
    byte[] bytes = text.getBytes(UTF_8);
    int start = Math.max(0, bytes.length - maxBytes);
    while (start < bytes.length && isContinuation(bytes[start])) {
      start++;
    }
    return new String(bytes, start, bytes.length - start, UTF_8);
  }

  private static boolean isContinuation(byte b) {
    return (b & 0xc0) == 0x80;
  }

  /** Shortens a progress note, an item's error or a run's note. */
  static String remark(String text) {
    return head(text, 1024);
  }
}
