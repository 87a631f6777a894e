package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import net.bytebuddy.jar.asm.ClassReader;
import net.bytebuddy.jar.asm.ClassVisitor;
import net.bytebuddy.jar.asm.Handle;
import net.bytebuddy.jar.asm.MethodVisitor;
import net.bytebuddy.jar.asm.Opcodes;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks the rule in {@link Threads} against the bytecode of every method that the timer and the
 * renewer can reach. A test with real threads would meet a violation only by chance. The bytecode
 * reader comes with AssertJ.
 */
class IndependenceTest {
  private static final String PACKAGE = "holdfast/client/";

  /** The main loops, and the methods that they call through an interface. */
  private static final Pattern ROOTS =
      Pattern.compile("(Timer|Renewer)\\.run:.*|OwnConnection\\..*|PemFiles\\.get:.*");

  /** A lambda that is passed directly to one of these methods runs on another thread. */
  private static final Pattern HANDS_OVER =
      Pattern.compile("Threads\\.(run|tryRun|runUrgently|runAfter|onHelperAt):.*");

  private static final Pattern RUNS_ON_TIMER =
      Pattern.compile("(Threads\\.at|Route\\.atTimeout):.*");

  /** Only writes take a lane, and the renewer sends none. */
  private static final String NOT_CALLED = "Transport.takeLane:";

  private static final Pattern LOCKING_TYPE =
      Pattern.compile(
          "java/util/concurrent/(locks/(?!LockSupport)|ConcurrentHashMap|CopyOnWrite|Semaphore"
              + "|\\w*(Blocking|Executor|ForkJoin))|java/util/Collections\\.synchronized");

  private static final Pattern BLOCKING_CALL =
      Pattern.compile(
          "monitorenter|\\.(await|join|wait|sleep|interrupt|parallel\\w*):|Future\\.get:|Logger\\."
              + "|InetAddress\\.get(AllBy|By|Local|HostName|Canonical)|java/nio/file/|SecureRandom"
              + "|PrintStream|Consumer\\.accept|Resolver\\.|Source\\.|Node\\.(take|giveBack|close\\w*):");

  /** What each method calls, as {@code Class.method:descriptor}, and which monitors it takes. */
  private static final Map<String, List<String>> CALLS = new HashMap<>();

  private static final List<String> TIMER_TASKS = new ArrayList<>();

  /** The path by which each method is reached. */
  private static final Map<String, String> REACHED = new TreeMap<>();

  @BeforeAll
  static void readClasses() throws Exception {
    Path classes = Path.of(Timer.class.getResource("Timer.class").toURI()).getParent();
    try (Stream<Path> files = Files.list(classes)) {
      for (Path file : files.toList()) {
        read(new ClassReader(Files.readAllBytes(file)));
      }
    }
    CALLS.keySet().stream().filter(ROOTS.asMatchPredicate()).forEach(root -> reach(root, ""));
    TIMER_TASKS.forEach(task -> reach(task, "timer"));
  }

  private static String nameOf(String owner, String method, String descriptor) {
    return (owner + "." + method + ":" + descriptor).replace(PACKAGE, "");
  }

  private static void read(ClassReader reader) {
    reader.accept(
        new ClassVisitor(Opcodes.ASM9) {
          @Override
          public MethodVisitor visitMethod(
              int access, String name, String descriptor, String signature, String[] exceptions) {
            var method = new Method();
            if ((access & Opcodes.ACC_SYNCHRONIZED) != 0) {
              method.visitInsn(Opcodes.MONITORENTER);
            }
            CALLS.put(nameOf(reader.getClassName(), name, descriptor), method.calls);
            return method;
          }
        },
        0);
  }

  /** Collects the calls of one method. A lambda counts as called where it is created. */
  private static final class Method extends MethodVisitor {
    final List<String> calls = new ArrayList<>();
    private String lambda;

    Method() {
      super(Opcodes.ASM9);
    }

    @Override
    public void visitInsn(int opcode) {
      if (opcode == Opcodes.MONITORENTER) {
        calls.add("monitorenter");
      }
    }

    @Override
    public void visitInvokeDynamicInsn(
        String name, String descriptor, Handle bootstrap, Object... arguments) {
      if (bootstrap.getOwner().endsWith("LambdaMetafactory")) {
        var target = (Handle) arguments[1];
        lambda = nameOf(target.getOwner(), target.getName(), target.getDesc());
        calls.add(lambda);
      }
    }

    @Override
    public void visitMethodInsn(
        int opcode, String owner, String name, String descriptor, boolean isInterface) {
      String callee = nameOf(owner, name, descriptor);
      if (lambda != null && HANDS_OVER.matcher(callee).matches()) {
        calls.remove(calls.size() - 1);
      } else if (lambda != null && RUNS_ON_TIMER.matcher(callee).matches()) {
        TIMER_TASKS.add(lambda);
      }
      calls.add(callee);
      lambda = null;
    }
  }

  private static void reach(String method, String from) {
    String path = from + " > " + method.split(":", 2)[0];
    // The handler of a background thread's exceptions runs on that thread.
    boolean runsElsewhere = method.startsWith("Threads.lambda$run$");
    if (CALLS.containsKey(method)
        && !runsElsewhere
        && !method.startsWith(NOT_CALLED)
        && REACHED.putIfAbsent(method, path) == null) {
      CALLS.get(method).forEach(callee -> reach(callee, path));
    }
  }

  private static List<String> reachedClasses() {
    return REACHED.keySet().stream().map(method -> method.split("[.$]", 2)[0]).distinct().toList();
  }

  @Test
  void theAnalysisFollowsCallsAndLambdas() {
    assertThat(REACHED.keySet().stream().map(method -> method.split(":", 2)[0]))
        .contains("HoldState.tell", "Limits.raise", "Nodes.failed", "HttpResponse.line")
        .doesNotContain("Nodes.update", "Interrupter.send");
    assertThat(CALLS.get("Core.close:()V")).contains("monitorenter");
    assertThat(CALLS.get("Core.unregister:(LHoldState;)V")).contains("monitorenter");
  }

  @Test
  void theTimerAndTheRenewerTakeNoLockAndRunNoApplicationCode() {
    List<String> violations = new ArrayList<>();
    REACHED.forEach(
        (method, path) ->
            CALLS.get(method).stream()
                .filter(BLOCKING_CALL.asPredicate().or(LOCKING_TYPE.asPredicate()))
                .forEach(callee -> violations.add(path + " > " + callee)));
    assertThat(violations).isEmpty();
  }

  /** A call through an interface such as {@code Set} does not show the type of the collection. */
  @Test
  void theirClassesCreateNoCollectionThatLocks() {
    List<String> classes = reachedClasses();
    CALLS.forEach(
        (method, calls) -> {
          if (method.contains("init>:") && classes.contains(method.split("[.$]", 2)[0])) {
            assertThat(calls).as(method).noneMatch(LOCKING_TYPE.asPredicate());
          }
        });
  }

  @Test
  void theirClassesAreLoadedInAdvance() {
    assertThat(Threads.PRELOADED.stream().map(Class::getSimpleName)).containsAll(reachedClasses());
  }
}
