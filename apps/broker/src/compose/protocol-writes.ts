import {
  createCounters,
  type IntakeCounters,
  type ProtocolIntake,
  type RejectionDetail,
  type RejectionLog,
} from "@mon/intake";
import { RollingLatency } from "@mon/runtime";

/** The connection of a protocol other than mon's own to the intake. */
export interface ProtocolWrites {
  /** Counts what this protocol has submitted. */
  readonly counters: IntakeCounters;
  /** The durations of its requests. */
  readonly latency: RollingLatency;
  readonly submit: ProtocolIntake["submit"];
  readonly slots?: ProtocolIntake["slots"] | undefined;
  readonly submitTables: ProtocolIntake["submitTables"];
  readonly submitHistograms: ProtocolIntake["submitHistograms"];
  /** Records what the protocol rejects before it reaches the intake. */
  readonly rejected: (cause: string, count: number, detail?: RejectionDetail) => void;
}

export function createProtocolWrites(
  protocol: string,
  intake: ProtocolIntake,
  log: RejectionLog,
): ProtocolWrites {
  const counters = createCounters();
  const { slots, submitTables, submitHistograms } = intake;
  return {
    counters,
    latency: new RollingLatency(),
    submit: (reports, mayReportFor, _counters, sender) =>
      intake.submit(reports, mayReportFor, counters, sender),
    slots: slots && {
      dictionaryOf: slots.dictionaryOf,
      submit: (reports, mayReportFor, _counters, sender) =>
        slots.submit(reports, mayReportFor, counters, sender),
    },
    submitTables:
      submitTables &&
      ((tables, mayReportFor, _counters, sender) => submitTables(tables, mayReportFor, counters, sender)),
    submitHistograms:
      submitHistograms &&
      ((series, mayReportFor, _counters, sender) => submitHistograms(series, mayReportFor, counters, sender)),
    rejected: (cause, count, detail = { message: "" }) => log.record(cause, count, { ...detail, protocol }),
  };
}

/** Returns a handler of requests that records how long each takes. */
export function timed<Args extends unknown[], Result>(
  { latency }: ProtocolWrites,
  handle: (...args: Args) => Result,
): (...args: Args) => Promise<Awaited<Result>> {
  return async (...args): Promise<Awaited<Result>> => {
    const startMs = performance.now();
    try {
      return await handle(...args);
    } finally {
      latency.record(performance.now() - startMs);
    }
  };
}
