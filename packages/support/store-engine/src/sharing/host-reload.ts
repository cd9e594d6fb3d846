import type { SequentialMap } from "@mon/base/internal";
import type { Fragment } from "@mon/store";
import type { Catalogue } from "@mon/store/internal";
import type { Generation } from "../head/generation.ts";
import { noId } from "../head/recovered-generation.ts";
import type { HostCache } from "../hosts/host-cache.ts";
import type { StoredHosts } from "../hosts/stored-hosts.ts";
import { FragmentReader, fragmentAt, placeNumbers } from "../journal/written-fragment.ts";
import type { Retirer } from "../retirement/retirer.ts";
import { noteChange, type WriterHost } from "../write/writer-host.ts";
import type { JournalPositions } from "./shared-log.ts";

export interface HostReloadDeps {
  readonly catalogue: Catalogue;
  readonly hosts: SequentialMap<WriterHost>;
  readonly cache: HostCache;
  readonly stored: StoredHosts;
  readonly retirer: Pick<Retirer, "untilMs">;
  /** Returns all generations of the head, by the names of their journals. */
  readonly generations: () => ReadonlyMap<string, Generation>;
  readonly observe: (fragment: Fragment) => void;
}

/**
 * Replaces hosts by their records and the later entries of the head, which is what opening the store would make of them. That is how
 * a process learns what another has deleted, trimmed or retired.
 *
 * @param covered - for each host, the entries that its record accounts for
 */
export async function reloadHosts(
  deps: HostReloadDeps,
  covered: ReadonlyMap<string, JournalPositions>,
): Promise<void> {
  const { catalogue, hosts, cache, stored, retirer, observe } = deps;
  const hostIds = [...covered.keys()];
  await cache.settled(hostIds);
  const fills = await stored.fillsOf(hostIds);
  const unused = hostIds.filter((hostId) => catalogue.host(hostId) === undefined);
  catalogue.discard(hostIds);
  const generations = deps.generations();
  const reader = new FragmentReader();
  for (const [hostId, positions] of covered) {
    fills.get(hostId)?.(catalogue, catalogue.ensureHost(hostId));
    retirer.untilMs = Math.max(retirer.untilMs, catalogue.retired.get(hostId)?.untilMs ?? retirer.untilMs);
    for (const [name, generation] of generations) {
      for (const fragment of fragmentsFrom(generation, hostId, positions[name] ?? 0, reader)) {
        noteChange(hosts, hostId);
        observe(fragment);
      }
    }
    if (catalogue.host(hostId) === undefined) hosts.delete(hostId);
  }
  cache.evictUnused(unused);
}

/** Yields a host's fragments from a position of the journal on, durable or not. Of columns, it yields the first and the last row. */
function* fragmentsFrom(
  generation: Generation,
  hostId: string,
  position: number,
  reader: FragmentReader,
): Generator<Fragment> {
  const { places, starts, count } = generation;
  const entries: number[] = [];
  for (const entry of generation.entriesOf(hostId, -Infinity, Infinity, count)) {
    if (starts[places[placeNumbers * entry]!]! + fragmentAt(places, entry).offset < position) break;
    entries.push(entry);
  }
  if (entries.length === 0) return;
  const memory = { buffers: generation.buffers.map(({ bytes }) => bytes), starts };
  for (const entry of entries.reverse()) {
    const place = fragmentAt(places, entry);
    const timestampsMs = generation.timestampsOf(entry);
    for (const row of new Set([0, timestampsMs.length - 1])) {
      const bytes = reader.read(memory, places[placeNumbers * entry]!, {
        ...place,
        whole: place.whole + row,
      });
      yield { hostId, timestampMs: timestampsMs[row]!, bytes, ...noId };
    }
  }
}
