/** The side of the broker that was asked, when a query is divided among brokers (ADR 84). */
import { setMaxListeners } from "node:events";
import { type Divide, joinPartResults, queryPart } from "@mon/promql/internal";
import { HeldMemory } from "@mon/store/internal";
import { ended, follow } from "../queries/abort.ts";
import type { Attempt } from "../queries/running-query.ts";
import type { TaskControl } from "../queries/tasks.ts";
import type { StoredSeries } from "../series/host-series-source.ts";
import type { PartBrokers } from "./part-call.ts";

const noSeries = { async *select(): AsyncGenerator<never> {} };

/** Returns the function that evaluates the parts of one attempt. If any broker fails, the results of all are discarded. */
export function divideAmong(
  brokers: PartBrokers,
  sharesOf: NonNullable<StoredSeries["shares"]>,
  { query, onLong }: Attempt,
  { signal, meter, samplesMax }: TaskControl,
  replicas?: StoredSeries["replicas"],
): Divide {
  const { isRule = false, timeoutMs } = query.call;
  return async (part, reads) => {
    const abort = new AbortController();
    // Each call listens to the signal, and Node would warn of a leak.
    setMaxListeners(0, abort.signal);
    const unfollow = follow(signal, abort);
    const held = new HeldMemory(meter);
    try {
      const shares = await sharesOf(reads, signal);
      if (shares === undefined) return void brokers.record("undivided");
      // Even without series, an expression may have a warning or an error about its parameters.
      if (shares.length === 0) return await queryPart(noSeries, part, { signal, samplesMax, memory: meter });
      const call = {
        part,
        isRule,
        timeoutMs,
        onLong,
        signal: abort.signal,
        replicaLagMsMax: replicas?.lagMsMax,
      };
      const results = await Promise.all(shares.map((share) => brokers.evaluate({ ...call, share }, held)));
      for (const { samplesRead, cpuMs } of results) {
        meter.countSamples(samplesRead);
        meter.countCpu(cpuMs);
      }
      for (const { lagMs } of results) replicas?.note(lagMs);
      brokers.record("divided");
      return joinPartResults(results);
    } catch (error) {
      signal.throwIfAborted();
      held.release();
      meter.refusal = undefined;
      return void brokers.record("discarded", error);
    } finally {
      unfollow();
      abort.abort(ended);
    }
  };
}
