type Labels = ReadonlyMap<string, string>;

/** A series that a machine has once. Two that differ at the same time come from two machines. */
export interface MachineIdentity {
  /** The metric with its `job` and `instance`. Only identities with the same source are compared. */
  readonly source: string;
  /** The other labels of the series, as one string. */
  readonly labels: string;
  /** When the machine started, in milliseconds since the Unix epoch; 0 when the series does not say. */
  readonly bootMs: number;
}

/** Each program of a host shows its labels within this time, in milliseconds. */
const periodMs = 360_000;
/** Start times that differ by less are those of one machine, in milliseconds. */
const bootToleranceMs = 60_000;
/** The number of identities that are kept for a host. */
const identitiesMax = 256;

/** The labels that the reports of a host shared in this period and in the one before. */
interface SharedLabels {
  readonly startMs: number;
  readonly current: Labels;
  readonly previous: Labels | undefined;
}

/** Combines what the reports of a host show. They come from several programs, and in a cluster through several brokers. */
export class SeriesEvidence {
  readonly #labels = new Map<string, SharedLabels>();
  /** By host, the most recent last. */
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
   * Adds an identity. A reboot or a new label replaces an identity once, but those of several machines alternate.
   *
   * @returns whether the identity has returned after another one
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
