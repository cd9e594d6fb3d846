/**
 * Preloaded into a process to measure its event loop delay. A {@link LoopQuestion} from the parent ends the current period, is
 * answered with a {@link LoopDelayReading}, and starts the next. One that lists turns gets their causes instead.
 */
import process from "node:process";
import { isMainThread } from "node:worker_threads";
import { LoopDelay } from "./loop-delay.ts";
import type { LoopQuestion } from "./loop-delay-probe.ts";
import { StackSamples } from "./stack-samples.ts";

// Worker threads get the same preloads, but only the main thread's loop is measured.
if (isMainThread) {
  let delay: LoopDelay | undefined;
  let samples: StackSamples | undefined;
  process.on("message", ({ turns, isWithoutCauses }: LoopQuestion) => {
    if (turns !== undefined) {
      process.send?.(samples?.end(turns) ?? []);
      samples = undefined;
      return;
    }
    if (isWithoutCauses !== true) samples ??= new StackSamples();
    if (delay === undefined) {
      delay = new LoopDelay(performance.now(), cpuMs());
      setInterval(() => delay?.tick(performance.now(), cpuMs()), 1).unref();
    }
    // An extra tick records a stall that is still in progress at the end of the period.
    delay.tick(performance.now(), cpuMs());
    process.send?.(delay.read());
    delay = new LoopDelay(performance.now(), cpuMs());
  });
  // The message listener makes the IPC channel keep the process alive, which it must not.
  process.channel?.unref();
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}
