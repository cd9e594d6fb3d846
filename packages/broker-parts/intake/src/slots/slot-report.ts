import type { SampleSlots, SeriesDictionary } from "@mon/store/driver";
import type { IntakeCounters } from "../counters.ts";
import type { Outcome } from "../outcome.ts";
import type { Sender } from "../rejection-entry.ts";

/** A report whose series a protocol has looked up already. It is validated like any other. */
export interface SlotReport {
  readonly hostId: string;
  /** A positive integer. */
  readonly timestampMs: number;
  /** At least one sample, in any order, with slots of the host's dictionary. They must never change. */
  readonly slots: SampleSlots;
}

/** The part of an intake for protocols that look up series themselves, and so need not copy their labels. It is not part of the API. */
export interface SlotIntake {
  /** Returns the dictionary in which to look up the series of a host, if it has one. */
  readonly dictionaryOf: (hostId: string, timestampMs: number) => SeriesDictionary | undefined;
  /** Like `ProtocolIntake.submit`. */
  readonly submit: (
    reports: readonly SlotReport[],
    mayReportFor?: ((hostId: string) => boolean) | undefined,
    counters?: IntakeCounters | undefined,
    sender?: Sender | undefined,
  ) => Promise<Outcome>;
}
