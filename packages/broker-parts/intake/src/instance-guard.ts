import { hostIdFromAddress } from "@mon/base/internal";
import { decodeSamples, type Fragment, fragmentFromSamples } from "@mon/store";
import {
  compareRuns,
  fieldEnd,
  instanceValueField,
  type Layout,
  noInstance,
  SlotSet,
  slotsOf,
  varintEnd,
} from "@mon/store/internal";
import type { ReadBatch } from "./batch.ts";
import { utf8Text } from "./characters.ts";
import type { Refusal } from "./outcome.ts";
import type { Rejection } from "./reason.ts";

/** Finds out whether a host exists anywhere in the cluster. Rejects when it cannot tell. */
export type HostLookup = (hostId: string) => Promise<boolean>;

/** How long a lookup is cached. A new host that reports to another broker may therefore be unprotected for this long. */
const cachedMs = 10_000;
const cachedMax = 65_536;
const lookupsAtOnce = 16;

/**
 * Prevents a sender that is restricted to some hosts from writing series that PromQL would show as another host's. It rejects a
 * sample whose `instance` names a known host outside the sender's pattern. Values that name no host, such as UUIDs, pass.
 */
export class InstanceGuard {
  readonly #lookUp: HostLookup;
  readonly #monotonicNow: () => number;
  readonly #ofLayouts = new WeakMap<Layout, readonly string[]>();
  /** The slots whose `instance` names no other host than that of their dictionary. */
  readonly #harmless = new SlotSet();
  readonly #cached = new Map<string, { readonly exists: boolean; readonly atMs: number }>();

  constructor(lookUp: HostLookup, monotonicNow: () => number) {
    this.#lookUp = lookUp;
    this.#monotonicNow = monotonicNow;
  }

  /** Updates cached negative lookups, because the hosts of these fragments now exist. */
  noteHosts(fragments: readonly Fragment[]): void {
    if (this.#cached.size === 0) return;
    for (const { hostId } of fragments)
      if (this.#cached.get(hostId)?.exists === false) this.#remember(hostId, true);
  }

  /**
   * Removes the samples that the sender may not write from a batch. Returns a promise only if hosts have to be looked up, and
   * that promise never rejects.
   */
  check(batch: ReadBatch, mayReportFor: (hostId: string) => boolean): ReadBatch | Promise<ReadBatch> {
    const others = new Set<string>();
    for (const fragment of batch.fragments)
      for (const id of this.#hostsNamedBy(fragment)) if (id !== fragment.hostId) others.add(id);
    if (others.size === 0) return batch;

    const nowMs = this.#monotonicNow();
    const existing: string[] = [];
    const uncached: string[] = [];
    for (const id of others) {
      const cached = this.#cached.get(id);
      if (cached === undefined || nowMs - cached.atMs >= cachedMs) uncached.push(id);
      else if (cached.exists) existing.push(id);
    }
    // The sender's pattern is checked last, because a host outside of it is written to the audit log.
    const allowed = (ids: readonly string[]): ReadBatch =>
      this.#without(batch, new Set(ids.filter((id) => !mayReportFor(id))));
    if (uncached.length === 0) return allowed(existing);
    return this.#existingOf(uncached).then(
      (found) => allowed([...existing, ...found]),
      (error: unknown) => refusedBatch(batch, error),
    );
  }

  async #existingOf(ids: readonly string[]): Promise<string[]> {
    const found: string[] = [];
    for (let start = 0; start < ids.length; start += lookupsAtOnce) {
      const lookups = ids.slice(start, start + lookupsAtOnce).map(async (id) => {
        const exists = await this.#lookUp(id);
        this.#remember(id, exists);
        if (exists) found.push(id);
      });
      await Promise.all(lookups);
    }
    return found;
  }

  #remember(hostId: string, exists: boolean): void {
    if (this.#cached.size === cachedMax) this.#cached.clear();
    this.#cached.set(hostId, { exists, atMs: this.#monotonicNow() });
  }

  /** The ids that the `instance` labels of a fragment name. Fragments of one layout have the same labels. */
  #hostsNamedBy(fragment: Fragment): readonly string[] {
    const { layout } = fragment;
    const found = slotsOf(fragment);
    if (found !== undefined && this.#harmless.hasAll(found)) return [];
    let ids = layout && this.#ofLayouts.get(layout);
    if (ids === undefined) {
      ids = instancesOf(fragment.bytes)
        .map((instance) => this.#hostNamedBy(instance))
        .filter((id) => id !== "");
      if (layout !== undefined) this.#ofLayouts.set(layout, ids);
    }
    if (found !== undefined && ids.every((id) => id === fragment.hostId)) this.#harmless.addAll(found);
    return ids;
  }

  /** `db-1`, `db-1:9100` and `http://db-1/health` all name `db-1`. @returns empty for a value that names no host */
  #hostNamedBy(instance: string): string {
    if (instance === noInstance) return "";
    // `hostIdFromAddress` truncates ids to 127 characters, so a valid id of the maximum length, 128, is used as it is.
    return /^[A-Za-z0-9][\w.-]{127}$/.test(instance) ? instance : hostIdFromAddress(instance);
  }

  #without(batch: ReadBatch, forbidden: ReadonlySet<string>): ReadBatch {
    if (forbidden.size === 0) return batch;
    const kept: ReadBatch = { ...withoutFragments(batch), rejections: [...batch.rejections] };
    for (const [index, fragment] of batch.fragments.entries()) {
      const { hostId, timestampMs, bytes } = fragment;
      const reportIndex = batch.reportIndexes[index]!;
      const places: number[] = [];
      const samples = decodeSamples(bytes).filter(({ name, labels }, place) => {
        const sampleIndex = batch.places[index]?.[place] ?? place;
        const other = this.#hostNamedBy(labels.find((label) => label.name === "instance")?.value ?? "");
        if (forbidden.has(other))
          kept.rejections.push(rejectionOf({ reportIndex, sampleIndex, hostId, name }, other));
        else places.push(sampleIndex);
        return !forbidden.has(other);
      });
      if (samples.length === 0) continue;
      const isWhole = samples.length === batch.sampleCounts[index];
      kept.fragments.push(isWhole ? fragment : fragmentFromSamples(hostId, timestampMs, samples));
      kept.reportIndexes.push(reportIndex);
      kept.sampleCounts.push(samples.length);
      kept.places.push(places);
    }
    kept.rejections.sort(
      (a, b) => a.reportIndex - b.reportIndex || (a.sampleIndex ?? -1) - (b.sampleIndex ?? -1),
    );
    return kept;
  }
}

/**
 * Returns the distinct `instance` values of canonical samples. Consecutive equal values, the usual case, are decoded only once.
 */
function instancesOf(bytes: Uint8Array): string[] {
  const instances = new Set<string>();
  for (let at = 0, lastStart = 0, lastEnd = 0; at < bytes.length; at = fieldEnd(bytes, at)) {
    const field = instanceValueField(bytes, at);
    if (field < 0) continue;
    const start = varintEnd(bytes, field + 1);
    const end = fieldEnd(bytes, field);
    if (compareRuns(bytes, lastStart, lastEnd, start, end) === 0) continue;
    instances.add(utf8Text(bytes, start, end));
    lastStart = start;
    lastEnd = end;
  }
  return [...instances];
}

function rejectionOf(
  sample: Required<Pick<Rejection, "reportIndex" | "sampleIndex" | "hostId" | "name">>,
  other: string,
): Rejection {
  return {
    ...sample,
    name: sample.name.slice(0, 128),
    reason: "host_not_allowed",
    field: `reports[${sample.reportIndex}].samples[${sample.sampleIndex}].labels`,
    message: `the label instance names the host ${other}, which the sender may not report for: change the label, or use a token that covers that host`,
  };
}

function refusedBatch(batch: ReadBatch, error: unknown): ReadBatch {
  const message = `could not check the label instance: ${error instanceof Error ? error.message : error}`;
  const refusals = batch.reportIndexes.map((reportIndex): Refusal => ({ reportIndex, message }));
  return { ...withoutFragments(batch), refusals: [...(batch.refusals ?? []), ...refusals] };
}

function withoutFragments(batch: ReadBatch): ReadBatch {
  return { ...batch, fragments: [], reportIndexes: [], sampleCounts: [], places: [] };
}
