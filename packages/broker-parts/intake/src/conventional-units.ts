import type { UnitRule } from "./rules.ts";

/**
 * The metrics of OpenTelemetry's semantic conventions, by unit. Units in braces are omitted, because they add no suffix to a
 * name.
 */
const metrics = {
  "1": ["system.*.utilization", "process.cpu.utilization"],
  s: ["system.uptime", "system.cpu.time", "system.disk.*_time", "process.uptime", "process.cpu.time"],
  By: [
    "system.memory.usage",
    "system.memory.limit",
    "system.memory.shared",
    "system.memory.linux.available",
    "system.memory.linux.shared",
    "system.memory.linux.slab.usage",
    "system.linux.memory.available",
    "system.linux.memory.slab.usage",
    "system.paging.usage",
    "system.disk.io",
    "system.disk.limit",
    "system.filesystem.usage",
    "system.filesystem.limit",
    "system.network.io",
    "process.memory.usage",
    "process.memory.virtual",
    "process.disk.io",
    "process.network.io",
  ],
  Hz: ["system.cpu.frequency"],
};

/**
 * The units of the system and process metrics in OpenTelemetry's semantic conventions.
 *
 * @see https://opentelemetry.io/docs/specs/semconv/system/
 */
export const conventionalUnits: readonly UnitRule[] = Object.entries(metrics).flatMap(([unit, patterns]) =>
  patterns.map((metric) => ({ metric, unit })),
);
