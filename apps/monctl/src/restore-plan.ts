import {
  type BackupMembership,
  type BackupStorage,
  membershipOf,
  newestStates,
  readBackupHeader,
  scheduledFiles,
} from "@mon/backup-storage";
import type { BackupSummary } from "@mon/store/backup";
import type { BackupHeader } from "@mon/store/internal";
import { backupError } from "./backup-file.ts";
import { type ExpiredSamples, expiredSamplesOf } from "./expired-samples.ts";

/** The names under which `cluster backup --all` saves the reports of a shared store, or of one broker. */
const manualName = /^reports(-.+)?\.backup$/;

/** A backup that has passed verification. */
export interface VerifiedBackup extends BackupSummary {
  readonly name: string;
}

/** What to restore from a directory. */
export interface RestorePlan {
  /** The files whose samples are restored. Incomplete ones come first, so that complete ones can end the losses that they record. */
  readonly samples: readonly VerifiedBackup[];
  /** The files whose state is restored, newest first. */
  readonly states: readonly VerifiedBackup[];
  /** The files that would have been used, but cannot be read. */
  readonly unreadable: readonly { readonly name: string; readonly error: unknown }[];
  /** The members of the backed-up cluster that have no usable file here. */
  readonly missingBrokers: readonly string[];
  /** The manual backups, and the newest ones of former members, that newer backups replace. */
  readonly superseded: readonly string[];
  /** The superseded files, each with its samples that the newer backups lack because they had expired. */
  readonly expired: readonly (ExpiredSamples & { readonly backup: VerifiedBackup })[];
  /** The chosen files whose store has a newer backup, which may lack samples. */
  readonly fallbacks: readonly string[];
}

/** Which backups a restore may use. */
export interface PlanOptions {
  /** Backups that began later are ignored. */
  readonly untilMs?: number | undefined;
  /** Whether the samples of all backups are restored, even of those that newer ones replace. */
  readonly usesAll?: boolean | undefined;
}

/** What the header of a file says about its origin. */
interface Candidate extends Partial<BackupMembership> {
  readonly name: string;
  readonly brokerId: string;
  readonly createdAtMs: number;
  /** Equal for the backups of one store. */
  readonly store: string;
}

/**
 * Chooses for each store the newest complete backup and the incomplete ones after it. Older ones would bring back what was deleted
 * since. The choice is by store and not by broker, because the newest backup of a broker with a new disk is empty.
 *
 * @param verify - reads a file to its end
 */
export async function planRestore(
  storage: BackupStorage,
  verify: (name: string) => Promise<BackupSummary>,
  { untilMs = Number.POSITIVE_INFINITY, usesAll = false }: PlanOptions = {},
): Promise<RestorePlan> {
  const files = new BackupFiles(verify);
  const candidates = await files.list(storage, untilMs);
  const newest = await files.newestOf(candidates);
  const chosen = new Set(newest);
  for (const ofCluster of Map.groupBy(candidates, ({ clusterId }) => clusterId).values()) {
    // Samples move when the ring changes, so only the backups of all members of one ring are sure to have them all.
    const whole = await newestWholeRing(ofCluster, files);
    if (whole.length === 0) continue;
    const sinceMs = Math.min(...whole.map(({ createdAtMs }) => createdAtMs));
    for (const one of ofCluster)
      if (one.createdAtMs < sinceMs && one.ringId !== whole[0]!.ringId) chosen.delete(one);
    for (const one of whole) chosen.add(one);
  }

  const superseded = candidates.filter(
    (one) => !usesAll && !chosen.has(one) && (newest.includes(one) || manualName.test(one.name)),
  );
  const current = candidates.filter((one) => chosen.has(one));
  const backups = current.map((one) => files.verified(one));
  const samples = usesAll ? await files.readable(candidates) : backups;
  const expired: RestorePlan["expired"][number][] = [];
  for (const one of superseded) {
    const newer = successorsOf(one, current).map((other) => files.verified(other));
    for (const backup of newer.length === 0 ? [] : await files.readable([one]))
      expired.push({ backup, ...expiredSamplesOf(backup.header, newer) });
  }
  for (const part of [...samples, ...expired.map(({ backup }) => backup)].flatMap(
    ({ parts }) => parts?.unreadable ?? [],
  ))
    files.errors.set(part, new Error("the part is missing or damaged"));
  return {
    samples: samples.toSorted((a, b) => Number(isComplete(a)) - Number(isComplete(b))),
    expired,
    states: newestStates(backups),
    unreadable: Array.from(files.errors, ([name, error]) => ({ name, error })),
    missingBrokers: missingBrokersOf(backups),
    fallbacks: [...chosen]
      .filter((one) => !usesAll && one !== candidates.find(({ store }) => store === one.store))
      .map(({ name }) => name),
    superseded: superseded.map(({ name }) => name).filter((name) => !files.errors.has(name)),
  };
}

/** Returns the chosen backups that replace one. Those of its own store come before those of its cluster. */
function successorsOf(older: Candidate, chosen: readonly Candidate[]): Candidate[] {
  const newer = chosen.filter(({ createdAtMs }) => createdAtMs >= older.createdAtMs);
  const ofStore = newer.filter(({ store }) => store === older.store);
  const ofCluster = newer.filter(({ clusterId }) => clusterId !== undefined && clusterId === older.clusterId);
  return [...new Set([...ofStore, ...ofCluster])];
}

/** Returns the newest backups of the last ring of which every member has a complete one, or none. */
async function newestWholeRing(ofCluster: readonly Candidate[], files: BackupFiles): Promise<Candidate[]> {
  const rings = Map.groupBy(ofCluster, ({ ringId }) => ringId);
  rings.delete(undefined);
  for (const ofRing of rings.values()) {
    const { brokerIds = [] } = ofRing[0]!;
    const covers = (some: readonly Candidate[]): boolean =>
      brokerIds.every((id) => some.some(({ brokerId }) => brokerId === id));
    const newest = covers(ofRing) ? await files.newestOf(ofRing) : [];
    if (covers(newest.filter((one) => isComplete(files.verified(one))))) return newest;
  }
  return [];
}

/** Reads the backups of a directory, and verifies each at most once. */
class BackupFiles {
  readonly errors = new Map<string, unknown>();
  readonly #verify: (name: string) => Promise<BackupSummary>;
  readonly #verified = new Map<string, VerifiedBackup | undefined>();

  constructor(verify: (name: string) => Promise<BackupSummary>) {
    this.#verify = verify;
  }

  /** Reads all headers. The newest backup comes first. */
  async list(storage: BackupStorage, untilMs: number): Promise<Candidate[]> {
    const files = await storage.list();
    const scheduled = scheduledFiles(files).filter(({ createdAtMs }) => createdAtMs <= untilMs);
    const candidates: Candidate[] = [];
    for (const { name } of [...scheduled, ...files.filter((file) => manualName.test(file.name))]) {
      try {
        const header = await readBackupHeader(storage.read(name));
        const { brokerId, createdAtMs } = header;
        const store = storeOf(name, header);
        if (createdAtMs <= untilMs)
          candidates.push({ ...membershipOf(header), name, brokerId, createdAtMs, store });
      } catch (error) {
        // Without its header, nothing shows that a newer file replaces this one.
        this.errors.set(name, backupError(error, storage.pathOf(name)));
      }
    }
    return candidates.sort((a, b) => b.createdAtMs - a.createdAtMs);
  }

  /** Returns the readable backups of each store, back to its newest complete one. */
  async newestOf(candidates: readonly Candidate[]): Promise<Candidate[]> {
    const chosen: Candidate[] = [];
    for (const ofStore of Map.groupBy(candidates, ({ store }) => store).values()) {
      let lacking: readonly string[] = [];
      for (const candidate of ofStore) {
        const backup = await this.#read(candidate.name);
        const unreadable = backup?.parts?.unreadable ?? [];
        // An older backup that shares the unreadable parts cannot replace them.
        if (
          backup === undefined ||
          (lacking.length > 0 && lacking.every((name) => unreadable.includes(name)))
        )
          continue;
        chosen.push(candidate);
        if (isComplete(backup)) break;
        lacking = backup.partitionsDamaged === unreadable.length ? unreadable : [];
      }
    }
    return chosen;
  }

  /** Verifies files, and returns those that can be read. */
  async readable(candidates: readonly Candidate[]): Promise<VerifiedBackup[]> {
    const backups: (VerifiedBackup | undefined)[] = [];
    for (const { name } of candidates) backups.push(await this.#read(name));
    return backups.filter((backup) => backup !== undefined);
  }

  /** @param candidate - from {@link newestOf} */
  verified({ name }: Candidate): VerifiedBackup {
    return this.#verified.get(name)!;
  }

  async #read(name: string): Promise<VerifiedBackup | undefined> {
    if (!this.#verified.has(name)) {
      const summary = await this.#verify(name).catch((error: unknown) => void this.errors.set(name, error));
      this.#verified.set(name, summary && { name, ...summary });
    }
    return this.#verified.get(name);
  }
}

function storeOf(name: string, { brokerId, storeKind, storeId }: BackupHeader): string {
  // A store without an id is empty after each start, so no later backup replaces a manual one.
  if (storeId === "") return manualName.test(name) ? name : brokerId;
  // A copied data directory keeps its id, so only Redis counts as shared.
  return storeKind === "redis" ? storeId : `${brokerId} ${storeId}`;
}

/** A recovered cluster is counted separately, because its backups do not have the samples from before the recovery. */
function missingBrokersOf(backups: readonly VerifiedBackup[]): string[] {
  const clusters = Map.groupBy(backups, ({ header }) => membershipOf(header)?.clusterId);
  const missing = [...clusters.values()].flatMap((ofCluster) => {
    const { brokerIds = [] } = membershipOf(newestStates(ofCluster)[0]!.header) ?? {};
    // A backup need not name its cluster.
    const present = [...ofCluster, ...(clusters.get(undefined) ?? [])].map(({ header }) => header.brokerId);
    return brokerIds.filter((id) => !present.includes(id));
  });
  return [...new Set(missing)].sort();
}

function isComplete({ partitionsDamaged }: BackupSummary): boolean {
  return partitionsDamaged === 0;
}
