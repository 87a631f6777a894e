/**
 * holdfast-protocol: the definitions shared by nodes and clients. This entry point loads no
 * library; the schemas are in the sub-path `holdfast-protocol/schemas`, which loads TypeBox.
 */
export {
  BYTE_ORDER_MARK,
  isContent,
  isValue,
  MARK_BYTES,
  MARKED_NAME,
  MAX_EXACT_BYTES,
  takesGrantKey,
  withoutMark,
} from "./byte-order-mark.js";
export { COMMAND_FAMILIES } from "./command-families.js";
export { formatDuration, monthsAdvice, parseDuration } from "./durations.js";
export { enabledUnconfirmed, notEnabled } from "./enabling-errors.js";
export {
  CLIENT_PORT,
  DEFAULT_ENDPOINTS,
  type Endpoint,
  parseEndpoint,
  pathProblem,
} from "./endpoints.js";
export {
  ERRORS,
  type ErrorCode,
  type ErrorDeclaration,
  isErrorCode,
  isTransient,
  type WireError,
} from "./errors.js";
export { failedHoldProgress, failingProgress, failureIn, holdErrorIn } from "./failing-progress.js";
export { findingPage } from "./finding-pages.js";
export * from "./frames.js";
export { errorSummary, STACK_MARKER, withoutEmptyStack, withoutStack } from "./item-errors.js";
export { LIMITS } from "./limits.js";
export { applyMask } from "./mask.js";
export { msgpackProblem } from "./msgpack.js";
export { unpackMarked } from "./msgpack-marks.js";
export { NAMESPACE_PATH, namespaceProblem } from "./namespaces.js";
export {
  OPERATION_TABLE,
  type OperationKind,
  type OperationProperties,
} from "./operation-table.js";
export {
  BYTE_FIELDS,
  type ByteField,
  type CallClass,
  callClassOf,
  type Immutable,
  isDoneAnew,
  isOfNode,
  isOperationName,
  OPERATION_KINDS,
  OPERATION_NAMES,
  type OperationName,
  type ParamsOf,
  type ResultOf,
  type WireForm,
  type WireParamsOf,
  type WireResultOf,
} from "./operations.js";
export { REMOVED_LINE, REMOVED_LINE_ADVICE } from "./pause-reasons.js";
export { type PlainFrameOptions, takePlainFrames } from "./plain-frames.js";
export { formatRanges } from "./ranges.js";
export { isLongListing, isLongPage, isSearchedState, readsOnly, SHORT_PAGE } from "./reads.js";
export { jumpText, restoreText } from "./restore-text.js";
export {
  EARLIEST_SLOT_TIME_MS,
  isSlotTime,
  jobOfLock,
  runName,
  runOf,
  runPrefix,
} from "./run-names.js";
export { isSecretName, maskSecrets } from "./secrets.js";
export type { EndReason, GrantRef, Guard, Holder, KeyRecord, Leader } from "./shapes.js";
export {
  fileBytes,
  fileText,
  hasByteOrderMark,
  MAX_TOKEN_FILE_BYTES,
  NOT_UTF_8,
  pemText,
  tokenText,
  withoutInvisible,
} from "./text-files.js";
export type {
  Compare,
  PutCause,
  TxnBranches,
  TxnOperation,
  TxnParams,
  TxnResult,
  TxnStepResult,
} from "./txn.js";
export { notUpgraded, unexpectedFormat } from "./upgrade-error.js";
export { buildVersion } from "./version.js";
export { ordinal, plural, shellWord } from "./words.js";
