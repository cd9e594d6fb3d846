type Labels = ReadonlyMap<string, string>;

/** A series that identifies a machine. Two different ones at the same time mean that two machines share a host id. */
export interface MachineIdentity {
  /** The metric with its `job` and `instance`. Only identities with the same source are compared. */
  readonly source: string;
  /** The other labels of the series, as one string. */
  readonly labels: string;
  /** When the machine started, in milliseconds since the Unix epoch; 0 when the series does not say. */
  readonly bootMs: number;
}

/** Every program of a host is expected to report its labels within this many milliseconds. */
const periodMs = 360_000;
/** Boot times that differ by less than this many milliseconds belong to the same machine. */
const bootToleranceMs = 60_000;
/** The number of identities that are kept for a host. */
const identitiesMax = 256;

/** The labels that the reports of a host shared in this period and in the one before. */
interface SharedLabels {
  readonly startMs: number;
  readonly current: Labels;
  readonly previous: Labels | undefined;
}

/** Infers a host's labels and identity from its reports, which come from several programs and through several brokers. */
export class SeriesEvidence {
  readonly #labels = new Map<string, SharedLabels>();
  /** The identities of each host, the most recent last. */
  readonly #identities = new Map<string, MachineIdentity[]>();

  /** Adds the labels that the series of one report share. @returns those that all recent reports of the host share */
  addLabels(key: string, labels: Labels, nowMs: number): Labels {
    const before = this.#labels.get(key);
    const after =
      before === undefined || nowMs - before.startMs >= periodMs
        ? { startMs: nowMs, current: labels, previous: before?.current }
        : { ...before, current: intersection(before.current, labels) };
    this.#labels.set(key, after);
    return intersection(after.current, after.previous ?? after.current);
  }

  /**
   * Adds an identity. A reboot or a new label changes the identity once, whereas the identities of several machines alternate.
   *
   * @returns whether the identity has reappeared after a different one, which indicates several machines
   */
  addIdentity(key: string, identity: MachineIdentity): boolean {
    const known = this.#identities.get(key) ?? [];
    const { source, labels, bootMs } = identity;
    const index = known.findIndex(
      (other) =>
        other.source === source &&
        other.labels === labels &&
        Math.abs(other.bootMs - bootMs) < bootToleranceMs,
    );
    const hasReturned = index >= 0 && known.slice(index + 1).some((other) => other.source === source);
    this.#identities.set(key, [...known.filter((_, at) => at !== index), identity].slice(-identitiesMax));
    return hasReturned;
  }

  forget(key: string): void {
    this.#labels.delete(key);
    this.#identities.delete(key);
  }
}

function intersection(a: Labels, b: Labels): Labels {
  return new Map([...a].filter(([name, value]) => b.get(name) === value));
}
