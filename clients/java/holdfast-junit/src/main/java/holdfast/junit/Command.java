package holdfast.junit;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the {@code holdfast} command. */
final class Command {
  static final String ADVICE =
      "put the holdfast executable on the PATH, or run `npm ci` in a clone of Holdfast and set"
          + " HOLDFAST_COMMAND to <clone>/node_modules/.bin/holdfast";

  private static final Pattern WORD = Pattern.compile("(?:\"[^\"]*\"|'[^']*'|\\S)+");
  private static final Pattern QUOTED = Pattern.compile("\"([^\"]*)\"|'([^']*)'");

  private Command() {}

  /** Looks in {@code HOLDFAST_COMMAND}, then for an npm installation, and then on the PATH. */
  static List<String> find(Map<String, String> variables, Path workingDirectory) {
    String chosen = variables.getOrDefault("HOLDFAST_COMMAND", "");
    if (!chosen.isBlank()) {
      return WORD.matcher(chosen)
          .results()
          .map(word -> QUOTED.matcher(word.group()).replaceAll("$1$2"))
          .toList();
    }
    Stream<Path> ofNpm =
        Stream.iterate(workingDirectory, Objects::nonNull, Path::getParent)
            .map(directory -> directory.resolve("node_modules/.bin"));
    Stream<Path> onPath =
        Stream.of(variables.getOrDefault("PATH", "").split(File.pathSeparator)).map(Path::of);
    return Stream.concat(ofNpm, onPath)
        .map(directory -> directory.resolve("holdfast").toAbsolutePath())
        .filter(path -> Files.isRegularFile(path) && Files.isExecutable(path))
        .map(path -> List.of(path.toString()))
        .findFirst()
        .orElseThrow(
            () -> new IllegalStateException("the holdfast command was not found; " + ADVICE));
  }
}
