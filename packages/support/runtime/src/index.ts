/**
 * What a long-running process needs: recurring work, durable files, logs, metrics.
 */

export { alignedDelayMs, alignedInterval } from "./aligned-timers.ts";
export {
  addCounter,
  addCounters,
  addDurationHistograms,
  addDurationSummary,
  addGauge,
  addGauges,
  type LabelledValues,
} from "./instruments.ts";
export { JsonFile } from "./json-file.ts";
export { lengthOfTime } from "./length-of-time.ts";
export { auditLogger, createLogger, type Logger, setLogLevel } from "./logger.ts";
export { makeDataDirectory } from "./make-directory.ts";
export { memoryLimitBytes, privateMemoryBytes, residentMemoryBytes } from "./memory-limit.ts";
export { assertUsable, readNamed, readPem } from "./named-file.ts";
export { readOpenFilesLimit } from "./open-files-limit.ts";
export { pause } from "./pause.ts";
export { Recurring } from "./recurring.ts";
export { RollingLatency } from "./rolling-latency.ts";
export { RollingRate } from "./rolling-rate.ts";
export { durableWriter, syncDirectoryOf, writeDurably } from "./write-durably.ts";
