import { Fifo } from "./fifo.ts";

/** The part of a session's buffer that goes through one connection. Only the session changes it. */
export class Lane<Report> {
  readonly waiting: Fifo<Report> = new Fifo();
  /** Ordered by due time. */
  readonly refused: Fifo<{ readonly held: Report; readonly dueMs: number }> = new Fifo();
  /** The batches without an outcome, by their numbers. */
  readonly underWay: Map<number, readonly Report[]> = new Map();
  refusedDueMs = 0;
  /** The time since which batches have been in flight without any outcome arriving; undefined if none is in flight. */
  unackedSinceMs: number | undefined;
}
