/** The operations that operators and the web UI use to inspect a cluster. See registry.ts. */
import * as client from "./client.js";
import * as diagnosis from "./diagnosis.js";
import * as live from "./live.js";
import { expectRule, muteRule } from "./rules.js";

export const DIAGNOSIS_OPERATIONS = {
  "diagnosis.list": {
    description:
      "Lists the problems that need attention, most severe first, each with its cause and a recommended action.",
    params: diagnosis.DiagnosisListParams,
    result: diagnosis.DiagnosisListResult,
    errors: [],
  },
  "diagnosis.explain": {
    description:
      "Explains why a lock, election, work queue or job is not making progress, and what to do.",
    params: diagnosis.DiagnosisExplainParams,
    result: diagnosis.DiagnosisExplainResult,
    errors: [],
  },
  "diagnosis.find": {
    description: "Finds locks, elections, work queues and jobs by a substring of their names.",
    params: diagnosis.DiagnosisFindParams,
    result: diagnosis.DiagnosisFindResult,
    errors: [],
  },
  "diagnosis.history": {
    description: "Lists the findings of the last day that have passed.",
    params: diagnosis.DiagnosisHistoryParams,
    result: diagnosis.DiagnosisHistoryResult,
    errors: [],
  },
  "diagnosis.expect": {
    description:
      "Declares what is normal for a lock or queue, replacing any earlier declaration. It affects only findings. A call without expectations removes the declaration.",
    params: diagnosis.DiagnosisExpectParams,
    rule: expectRule,
    result: diagnosis.DiagnosisExpectResult,
    errors: ["STATE_FULL"],
  },
  "diagnosis.expectations": {
    description: "Lists what has been declared as normal for locks or for queues, by name.",
    params: diagnosis.DiagnosisExpectationsParams,
    result: diagnosis.DiagnosisExpectationsResult,
    errors: [],
  },
  "diagnosis.mute": {
    description:
      "Mutes the findings about a name for a limited time: those with `code`, or all of them if `code` is absent.",
    params: diagnosis.DiagnosisMuteParams,
    rule: muteRule,
    result: diagnosis.DiagnosisMuteResult,
    errors: ["STATE_FULL"],
  },
  "diagnosis.mutes": {
    description: "Lists the mutes that have not expired, even if they cover no current finding.",
    params: diagnosis.DiagnosisMutesParams,
    result: diagnosis.DiagnosisMutesResult,
    errors: [],
  },
  "diagnosis.unmute": {
    description:
      "Removes the mutes that cover the findings with `code`, or all mutes of the name if `code` is absent.",
    params: diagnosis.DiagnosisUnmuteParams,
    result: diagnosis.DiagnosisUnmuteResult,
    errors: [],
  },
  "election.list": {
    description: "Lists the elections with their leaders, by name.",
    params: client.ElectionListParams,
    result: client.ElectionListResult,
    errors: [],
  },
  "client.list": {
    description: "Lists the clients' leases, with what each holds and waits for.",
    params: client.ClientListParams,
    result: client.ClientListResult,
    errors: [],
  },
  "live.next": {
    description:
      "Responds when the result of one of several reads has changed, at most a few times per second.",
    params: live.LiveNextParams,
    result: live.LiveNextResult,
    errors: [],
  },
} as const;
