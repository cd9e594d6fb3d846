import { writeFileSync } from "node:fs";

/** A suite with this many workers keeps the normal priority. */
const workersMax = 3;
/** Each step of niceness divides the weight in Linux's scheduler by this factor. */
const weightPerStep = 1.25;

/**
 * Lowers the priority of the current test suite, so that suites share the processor in proportion to their workers.
 *
 * nx detaches each task, and Linux then puts it into an autogroup. All autogroups get equal time, however many processes they have.
 * The dozen processes of the broker's suite would thus get as little as one busy unit test. They would miss heartbeats, and their
 * suite would still run, with idle cores, after all others had ended.
 */
export function shareProcessorByWorkers(workers: number): void {
  const niceness = Math.round(Math.log(workersMax / workers) / Math.log(weightPerStep));
  try {
    if (niceness > 0) writeFileSync("/proc/self/autogroup", `${niceness}`);
  } catch {
    // A system without autogroups shares the processor by thread, which has the same effect.
  }
}
