/**
 * What a long-running process needs: recurring work, durable files, logs, metrics.
 *
 * @packageDocumentation
 */
export {
  addCounter,
  addCounters,
  addDurationHistograms,
  addDurationSummary,
  addGauge,
  addGauges,
  type LabelledValues,
} from "./instruments.ts";
export { lengthOfTime } from "./length-of-time.ts";
export { auditLogger, createLogger, type Logger, setLogLevel } from "./logger.ts";
export { makeDataDirectory } from "./make-directory.ts";
export { memoryLimitBytes, privateMemoryBytes } from "./memory-limit.ts";
export { assertUsable, readNamed, readPem } from "./named-file.ts";
export { pause } from "./pause.ts";
export { Recurring } from "./recurring.ts";
export { RollingLatency } from "./rolling-latency.ts";
export { RollingRate } from "./rolling-rate.ts";
export { syncDirectoryOf, writeDurably } from "./write-durably.ts";
