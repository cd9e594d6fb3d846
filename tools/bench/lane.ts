import type { HostCycle } from "./host-cycle.ts";

/** Reports that are encoded in a server's wire format, in a buffer that is reused for each send. */
export interface Batch {
  readonly reports: number;
  /**
   * Overwrites the reports with the next ones. Call it only after the response, because Node may still be sending the buffer.
   */
  renew(cycle: HostCycle): void;
}

/** A batch and the lane that sends it. */
export interface Slot {
  readonly lane: Lane;
  readonly batch: Batch;
  /** The time at which the batch was due, in milliseconds. Only an open-loop load sets it. */
  dueAtMs: number;
}

/** Called for each response, with whether the whole batch was accepted. */
export type Settled = (slot: Slot, isTaken: boolean) => void;

/** One stream to a server, with its preallocated batches. */
export interface Lane {
  readonly slots: readonly Slot[];
  /** Buffers all sends until {@link uncork}. */
  cork(): void;
  uncork(): void;
  /** Sends a slot's batch unchanged. The slot's previous send must have been answered. */
  send(slot: Slot): void;
  end(): Promise<void>;
}
