import { destination, type LevelWithSilent, type Logger as PinoLogger, pino, stdSerializers } from "pino";

/** JSON lines to standard output. */
export type Logger = Pick<PinoLogger, "debug" | "info" | "warn" | "error" | "fatal">;

/** A logger whose lines are written whatever the level of others, unless nothing is. */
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
  // Our messages say why; the usual serializer would add those of the causes, and say it twice.
  const serializers = { err: stdSerializers.errWithCause };
  return pino({ name, level, base: { pid: process.pid }, serializers }, destination({ dest: 1, sync: true }));
}
