import {
  createCounters,
  type IntakeCounters,
  type ProtocolIntake,
  type RejectionDetail,
  type RejectionLog,
} from "@mon/intake";

/** The connection of a protocol other than mon's own to the intake. */
export interface ProtocolWrites {
  /** Counts what this protocol has submitted. */
  readonly counters: IntakeCounters;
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
