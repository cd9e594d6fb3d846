import { assertOptionNames, type Clock, sleep } from "@mon/base/internal";
import { errorText } from "./error-text.ts";
import type { TargetSink, TargetSource } from "./target-source.ts";

/** The options of {@link pollingSource}. */
export interface PollingOptions {
  readonly clock: Pick<Clock, "setTimeout">;
  /** The time from the end of one refresh to the start of the next. */
  readonly intervalMs: number;
}

/** Creates a source that calls `refresh` at once and then at an interval. A rejection is reported as a failure. */
export function pollingSource(
  options: PollingOptions,
  refresh: (sink: TargetSink, signal: AbortSignal) => Promise<void>,
): TargetSource {
  assertOptionNames("pollingSource", options, ["clock", "intervalMs"]);
  const { clock, intervalMs } = options;
  return {
    async run(sink, signal) {
      while (!signal.aborted) {
        await refresh(sink, signal).catch((error) => sink.fail(errorText(error)));
        await sleep(clock, intervalMs, signal);
      }
    },
  };
}
