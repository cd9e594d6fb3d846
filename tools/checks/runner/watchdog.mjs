/** Stops hung test runs, because a test in an endless loop cannot time itself out. Like setup.mjs, this is plain JavaScript. */
import fs from "node:fs";

/** @import { ChildProcess } from "node:child_process" */

/**
 * @typedef {object} Limits
 * @property {() => string} progress returns a value that changes while the child makes progress
 * @property {number} stallMs how long `progress` may stay the same
 * @property {number} deadlineMs when the child is stopped in any case, as a Unix time
 * @property {number} [checkMs] the interval of checks
 * @property {number} [graceMs] the time between SIGTERM and SIGKILL
 *
 * @typedef {object} Stop
 * @property {"stalled" | "deadline"} reason
 * @property {number} atMs when the child was told to stop, as a Unix time
 * @property {string} progress the last progress before that
 */

/**
 * Waits for a child that leads a process group, and stops it when it stalls or reaches the deadline. Processes that it leaves in
 * its group are killed, because they would hold its output open.
 *
 * @param {{ child: ChildProcess, exited: Promise<number> }} started
 * @param {Limits} limits
 * @returns {Promise<{ status: number, stop: Stop | undefined }>}
 */
export async function supervise({ child, exited }, limits) {
  const { progress, stallMs, deadlineMs, checkMs = 5_000, graceMs = 30_000 } = limits;
  let last = { progress: progress(), atMs: Date.now() };
  /** @type {Stop | undefined} */
  let stop;
  const timer = setInterval(() => {
    const now = { progress: progress(), atMs: Date.now() };
    if (stop !== undefined) {
      if (now.atMs - stop.atMs >= graceMs) killGroup(child);
      return;
    }
    if (now.progress !== last.progress) last = now;
    if (now.atMs >= deadlineMs) stop = { ...now, reason: "deadline" };
    else if (now.atMs - last.atMs >= stallMs) stop = { ...now, reason: "stalled" };
    // The signal goes to the leader alone: nx then stops its tasks, prints their output and records them.
    if (stop !== undefined) child.kill("SIGTERM");
  }, checkMs);
  try {
    const status = await exited;
    return { status, stop };
  } finally {
    clearInterval(timer);
    killGroup(child);
  }
}

/** @param {ChildProcess} child */
function killGroup({ pid }) {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch {
    // The group is empty.
  }
}

/**
 * Concatenates the progress files that exist. Each belongs to a running Vitest: see `harness/test-progress.ts`.
 *
 * @param {readonly string[]} files
 */
export function readProgress(files) {
  const lines = files.flatMap((file) => {
    try {
      return [fs.readFileSync(file, "utf8")];
    } catch {
      return [];
    }
  });
  return lines.join("\n");
}

/**
 * Names the tasks that were still running when nx was stopped.
 *
 * @param {{ tasks: { taskId: string, endTime: string }[] } | undefined} run nx's own record, if it left one
 * @param {Pick<Stop, "atMs">} stop
 */
export function stoppedTasks(run, { atMs }) {
  if (run === undefined) return ["nx"];
  const stopped = run.tasks.filter(({ endTime }) => Date.parse(endTime) >= atMs);
  return stopped.length === 0 ? ["nx"] : stopped.map(({ taskId }) => taskId);
}
