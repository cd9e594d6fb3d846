import {
  createCounters,
  type Intake,
  type IntakeCounters,
  type ProtocolIntake,
  type ProtocolOptions,
  type RejectionDetail,
} from "@mon/intake";
import { RollingLatency } from "@mon/runtime";

/** The connection of a protocol other than mon's own to the intake. */
export interface ProtocolWrites {
  /** Counts what this protocol has submitted. */
  readonly counters: IntakeCounters;
  /** The durations of its requests. */
  readonly latency: RollingLatency;
  readonly intake: ProtocolIntake;
  /** Records what the protocol rejects before it reaches the intake. */
  readonly rejected: (cause: string, count: number, detail?: RejectionDetail) => void;
}

export function createProtocolWrites(
  protocol: string,
  intake: Intake,
  options: ProtocolOptions,
): ProtocolWrites {
  const counters = createCounters();
  return {
    counters,
    latency: new RollingLatency(),
    intake: intake.forProtocol({ ...options, counters }),
    rejected: (cause, count, detail = { message: "" }) =>
      intake.rejected.record(cause, count, { ...detail, protocol }),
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
