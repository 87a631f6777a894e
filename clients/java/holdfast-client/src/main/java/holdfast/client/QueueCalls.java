package holdfast.client;

/** Sends the requests about one queue. */
record QueueCalls(Core core, String name) {
  Fields call(String operation, Fields params) {
    return core.transport.call(operation, params.with("name", name));
  }

  /** Returns the fields that tell operators who made a change, and why. */
  Fields because(String reason) {
    return Fields.of("by", core.settings.owner()).with("why", reason.isEmpty() ? null : reason);
  }
}
