import fs from "node:fs";

/** `/proc` counts in USER_HZ, which is 100 on every architecture that Node runs on. */
const ticksPerSecond = 100;

/**
 * Returns the user and system CPU time of a process in seconds, with a resolution of 10 ms. It includes all threads, also
 * those that have exited.
 *
 * @throws when the process is gone, or the system has no `/proc`
 */
export function cpuSeconds(pid: number): number {
  return parseCpuSeconds(fs.readFileSync(`/proc/${pid}/stat`, "latin1"));
}

/** Fields 14 and 15 of `/proc/<pid>/stat`. The name before them may hold spaces and brackets. */
export function parseCpuSeconds(stat: string): number {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const ticks = Number(fields[11]) + Number(fields[12]);
  if (!Number.isFinite(ticks)) throw new Error(`expected utime and stime, got ${JSON.stringify(stat)}`);
  return ticks / ticksPerSecond;
}

/** The resident memory of a process, in bytes: now (`VmRSS`), at its peak (`VmHWM`), or its private part (`RssAnon`). */
export function memoryBytes(pid: number, field: "VmRSS" | "VmHWM" | "RssAnon"): number {
  const status = fs.readFileSync(`/proc/${pid}/status`, "latin1");
  return Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(status)![1]) * 1_024;
}
