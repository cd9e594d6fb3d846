/** What one broker reports about its scheduled backups; see `mon.v1.BrokerBackups`. */
export interface ScheduleState {
  readonly brokerId: string;
  readonly everyMs: number;
  readonly directory: string;
  readonly lastCompleteMs: number;
  readonly verifiedUntilMs: number;
  readonly ringId: string;
  readonly failure: string;
}

/** The ring of a cluster whose brokers have their own stores. */
export interface CoveredRing {
  readonly id: string;
  readonly brokerIds: readonly string[];
}

/** How well the schedules of all brokers protect the data. */
export interface BackupCoverage {
  /** The newest backups together have all that was acknowledged before this time; 0 if no such time is known. */
  readonly restorableUntilMs: number;
  /** All files of those backups were found intact at this time or later; 0 if that is unknown. */
  readonly verifiedUntilMs: number;
  /** The brokers that hold data and have no schedule, although others have one. */
  readonly unscheduled: readonly string[];
  /** The brokers that back up into their data directory, although others have a directory for backups. */
  readonly withoutDirectory: readonly string[];
}

/** @param ring - undefined if there is only one store */
export function coverageOf(states: readonly ScheduleState[], ring: CoveredRing | undefined): BackupCoverage {
  const scheduled = states.filter(({ everyMs }) => everyMs > 0);
  const idsOf = (some: readonly ScheduleState[]): string[] => some.map(({ brokerId }) => brokerId);
  const inDataDir = scheduled.filter(({ directory }) => directory === "");
  const withoutDirectory = inDataDir.length < scheduled.length ? idsOf(inDataDir) : [];
  if (ring === undefined) {
    const restorableUntilMs = Math.max(0, ...states.map(({ lastCompleteMs }) => lastCompleteMs));
    const { verifiedUntilMs = 0 } =
      states.find(({ lastCompleteMs }) => lastCompleteMs === restorableUntilMs) ?? {};
    return { restorableUntilMs, verifiedUntilMs, unscheduled: [], withoutDirectory };
  }
  const holders = states.filter(({ brokerId }) => ring.brokerIds.includes(brokerId));
  // Samples that moved between two backups may be in neither, so only backups of one ring add up.
  const times = holders.map(({ lastCompleteMs, ringId }) => (ringId === ring.id ? lastCompleteMs : 0));
  const restorableUntilMs =
    times.length > 0 && times.length === ring.brokerIds.length ? Math.min(...times) : 0;
  return {
    restorableUntilMs,
    verifiedUntilMs: Math.min(restorableUntilMs, ...holders.map(({ verifiedUntilMs }) => verifiedUntilMs)),
    unscheduled: scheduled.length === 0 ? [] : idsOf(holders.filter(({ everyMs }) => everyMs === 0)),
    withoutDirectory,
  };
}

/**
 * Whether a broker can leave the backups of a shared store to another. The first by id makes them, unless it has failed, or does not
 * respond and its next backup is due.
 */
export function isLeftToOther(
  own: ScheduleState,
  others: readonly (ScheduleState & { readonly isResponding: boolean })[],
  nowMs: number,
): boolean {
  return others.some(
    ({ brokerId, everyMs, failure, isResponding, lastCompleteMs }) =>
      brokerId < own.brokerId &&
      everyMs > 0 &&
      everyMs <= own.everyMs &&
      failure === "" &&
      (isResponding || nowMs < lastCompleteMs + everyMs),
  );
}
