package holdfast.client;

import java.time.Instant;
import java.util.Map;

/** The claim of one run. */
final class ClaimedRun extends ClaimedHold implements Run {
  private final String job;
  private final Fields fields;

  ClaimedRun(Core core, HoldState state, String job, Fields fields) {
    super(core, state);
    this.job = job;
    this.fields = fields;
  }

  @Override
  public String job() {
    return job;
  }

  @Override
  public String key() {
    return fields.text("key");
  }

  @Override
  public Instant scheduledAt() {
    return Instant.ofEpochMilli(fields.number("slot"));
  }

  @Override
  public int attempt() {
    return (int) fields.number("attempt");
  }

  @Override
  public void progress(String note) {
    call("lock.annotate", reference().with("progress", Texts.remark(note)));
  }

  @Override
  public void finish() {
    settle("slot.finish", outcome("done"));
  }

  /** Tells the handler to stop if an operator has stopped the run or broken its claim. */
  void verify() {
    Fields asked = call("lock.check", reference()).object("asked");
    if (asked.flag("stop")) {
      state.stop(Loss.of(Loss.Reason.STOPPED, state.name, "it was stopped", asked));
    }
  }

  @Override
  Map<String, Object> guard() {
    return reference().map();
  }

  Fields reference() {
    return Fields.of("key", key());
  }

  Fields outcome(String outcome) {
    return reference().with("outcome", outcome);
  }
}
