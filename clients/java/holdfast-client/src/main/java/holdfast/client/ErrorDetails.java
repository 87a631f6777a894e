package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Formats a failure for {@link WorkerBuilder#errorDetails}, as docs/reference/queue-rules.md says.
 */
final class ErrorDetails {
  private static final String STACK_MARKER = "\n--- stack ---\n";
  private static final String CUT = " ... ";
  private static final String GAP = "...\n";
  private static final int ERROR_BYTES = 1024;
  private static final int SUMMARY_BYTES = 500;
  private static final int FRAME_BYTES = 200;

  /** A longer chain keeps its first errors and its root cause. */
  private static final int SHOWN_ERRORS = 4;

  private ErrorDetails() {}

  /** Returns the failure's type, causes and first frames, within the size of an item's error. */
  static String of(Throwable failure) {
    List<Throwable> chain = new ArrayList<>(BaseWorker.causes(failure).distinct().toList());
    if (chain.size() > SHOWN_ERRORS) {
      chain.subList(SHOWN_ERRORS - 1, chain.size() - 1).clear();
    }
    String head = summary(chain) + STACK_MARKER;
    int room = ERROR_BYTES - size(head);
    Throwable root = chain.get(chain.size() - 1);
    String title = Texts.head("caused by " + root.getClass().getName(), FRAME_BYTES) + "\n";
    String ofRoot = chain.size() == 1 ? "" : frames(root, room / 2 - size(title));
    String tail = ofRoot.isEmpty() ? "" : title + ofRoot;
    return head + frames(failure, room - size(tail)) + tail;
  }

  private static String summary(List<Throwable> chain) {
    List<String> parts = new ArrayList<>();
    for (Throwable error : chain) {
      String whole = Objects.requireNonNullElse(error.getMessage(), "");
      String message = whole.replaceAll("\\s+", " ").strip();
      String earlier = String.join("", parts);
      String title = (parts.isEmpty() ? "" : "; caused by ") + error.getClass().getName();
      // A wrapper often repeats the message of its cause, but a cut must not lose the root cause.
      boolean mayBeCut = parts.size() == chain.size() - 1 && size(earlier + title) > SUMMARY_BYTES;
      boolean isOmitted = message.isEmpty() || (earlier.contains(message) && !mayBeCut);
      parts.add(isOmitted ? title : title + ": " + message);
    }
    String summary = "";
    for (int at = 0; at < parts.size(); at++) {
      // A part gets an equal share, or all that the later parts leave.
      int room = SUMMARY_BYTES - size(summary);
      int later = size(String.join("", parts.subList(at + 1, parts.size())));
      summary += clipped(parts.get(at), Math.max(room / (parts.size() - at), room - later));
    }
    return summary;
  }

  /** Cuts out the middle, because a long message often ends with its reason. */
  private static String clipped(String text, int bytes) {
    int half = (bytes - CUT.length()) / 2;
    return size(text) <= bytes ? text : Texts.head(text, half) + CUT + Texts.tail(text, half);
  }

  /** Returns the innermost frames that fit, and the outermost, which is usually the handler. */
  private static String frames(Throwable error, int room) {
    List<String> lines =
        Arrays.stream(error.getStackTrace())
            .takeWhile(frame -> !frame.getClassName().equals(QueueWorker.class.getName()))
            .map(frame -> Texts.head("at " + frame, FRAME_BYTES) + "\n")
            .toList();
    String last = lines.isEmpty() ? "" : lines.get(lines.size() - 1);
    if (last.isEmpty() || size(GAP + last) > room) {
      return "";
    }
    String inner = "";
    for (String line : lines.subList(0, lines.size() - 1)) {
      if (size(inner + line + GAP + last) > room) {
        return inner + GAP + last;
      }
      inner += line;
    }
    return inner + last;
  }

  private static int size(String text) {
    return text.getBytes(UTF_8).length;
  }
}
