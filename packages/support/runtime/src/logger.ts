import { destination, type LevelWithSilent, type Logger as PinoLogger, pino, stdSerializers } from "pino";

/** A structured logger that writes JSON lines to standard output. */
export type Logger = Pick<PinoLogger, "debug" | "info" | "warn" | "error" | "fatal">;

/** Returns a child logger that writes at level `info` regardless of its parent's level, unless that is `silent`. */
export function auditLogger(logger: PinoLogger): PinoLogger {
  return logger.child({}, { level: auditLevelOf(logger.level) });
}

/** Changes the level of a logger, and of its {@link auditLogger}. */
export function setLogLevel(logger: PinoLogger, audit: PinoLogger, level: LevelWithSilent): void {
  logger.level = level;
  audit.level = auditLevelOf(level);
}

function auditLevelOf(level: string): string {
  return level === "silent" ? "silent" : "info";
}

/** @param name - the broker's id, in every line */
export function createLogger(name: string, level: LevelWithSilent): PinoLogger {
  // Our messages already include the cause. The default serializer would append the causes' messages and repeat it.
  const serializers = { err: stdSerializers.errWithCause };
  return pino({ name, level, base: { pid: process.pid }, serializers }, destination({ dest: 1, sync: true }));
}
