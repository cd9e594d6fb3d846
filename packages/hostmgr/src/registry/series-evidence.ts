import { SequentialMap } from "@mon/base/internal";
import { internLabels } from "./interner.ts";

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
const sharedStartMs = 10_000;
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
  readonly #labels = new SequentialMap<SharedLabels>();
  readonly #lastEntries = new WeakMap<Labels, SharedLabels>();
  /** The identities of each host, the most recent last. */
  readonly #identities = new Map<string, MachineIdentity[]>();

  /** Adds the labels that the series of one report share. @returns those that all recent reports of the host share */
  addLabels(key: string, labels: Labels, nowMs: number): Labels {
    const before = this.#labels.get(key);
    const isNewPeriod = before === undefined || nowMs - before.startMs >= periodMs;
    const current = isNewPeriod ? labels : intersection(before.current, labels);
    const previous = isNewPeriod ? before?.current : before.previous;
    if (isNewPeriod || current !== before.current)
      this.#labels.set(
        key,
        this.#share({ startMs: isNewPeriod ? nowMs : before.startMs, current, previous }),
      );
    return intersection(current, previous ?? current);
  }

  /** Returns the entry of another host that has the same labels, and whose period began at about the same time. */
  #share(entry: SharedLabels): SharedLabels {
    const last = this.#lastEntries.get(entry.current);
    if (last && last.previous === entry.previous && Math.abs(entry.startMs - last.startMs) < sharedStartMs)
      return last;
    this.#lastEntries.set(entry.current, entry);
    return entry;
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
  return a === b ? a : internLabels([...a].filter(([name, value]) => b.get(name) === value));
}
