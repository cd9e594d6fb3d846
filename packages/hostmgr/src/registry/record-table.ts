import { profileLabel, withoutProfile } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import { Interner } from "./interner.ts";

/** The fields in which the records of similar hosts are equal. */
type Common = Omit<HostRecord, "key" | "hostId" | "labels" | "sinceMs"> & {
  /** The host's id, or true if that is its key. */
  readonly hostId: string | true | undefined;
};

/** A stored record. */
export interface StoredRecord {
  readonly common: Common;
  readonly labels: HostRecord["labels"];
  readonly profile: string | undefined;
  readonly sinceMs: number;
  /** The time of the command that wrote it. */
  readonly atMs: number;
}

/** Records by key. It keeps the parts that records have in common once, and builds a record when it is read. */
export class RecordTable {
  readonly #records = new Map<string, StoredRecord>();
  readonly #commons = new Interner<Common>();
  readonly #profiles = new Interner<string>();

  /** The stored records by key. They are immutable, so a copy of the map is a snapshot. */
  get stored(): ReadonlyMap<string, StoredRecord> {
    return this.#records;
  }

  record(key: string): HostRecord | undefined {
    const stored = this.#records.get(key);
    return stored && recordOfStored(key, stored);
  }

  *records(): Generator<HostRecord, void> {
    for (const [key, stored] of this.#records) yield recordOfStored(key, stored);
  }

  set(record: HostRecord, atMs: number): void {
    const { key, labels, sinceMs, addresses, sources, agentVersion, state, reason } = record;
    const { isBeating, isFlapping, maintenance } = record;
    const hostId = record.hostId === key ? true : record.hostId;
    const how = {
      hostId,
      addresses,
      sources,
      agentVersion,
      state,
      reason,
      isBeating,
      isFlapping,
      maintenance,
    } as const;
    const profile = labels.get(profileLabel);
    this.#records.set(key, {
      common: this.#commons.intern(JSON.stringify(how), () => how),
      labels: withoutProfile(labels),
      profile: profile && this.#profiles.intern(profile, () => profile),
      sinceMs,
      atMs,
    });
  }

  delete(key: string): void {
    this.#records.delete(key);
  }
}

export function recordOfStored(key: string, { common, labels, profile, sinceMs }: StoredRecord): HostRecord {
  return {
    key,
    hostId: common.hostId === true ? key : common.hostId,
    addresses: common.addresses,
    labels: profile === undefined ? labels : new Map(labels).set(profileLabel, profile),
    sources: common.sources,
    agentVersion: common.agentVersion,
    state: common.state,
    sinceMs,
    reason: common.reason,
    isBeating: common.isBeating,
    isFlapping: common.isFlapping,
    maintenance: common.maintenance,
  };
}
