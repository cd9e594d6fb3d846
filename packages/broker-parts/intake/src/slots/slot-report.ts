import type { SampleSlots } from "@mon/store/internal";

/** A report whose series a protocol has looked up already. It is validated like any other. */
export interface SlotReport {
  readonly hostId: string;
  /** A positive integer. */
  readonly timestampMs: number;
  /** At least one sample, in any order, with slots of the host's dictionary. They must never change. */
  readonly slots: SampleSlots;
}
