import type { HostEntry } from "@mon/store";
import type { HostLister, MetadataAppender } from "@mon/store/internal";
import type { SwitchableStore } from "./switchable-store.ts";

/** Hosts asked for at a time. */
const pageSize = 500;

/** Maximum passes. Stopping then is safe, because metadata that keeps changing is written to both stores anyway. */
const passesMax = 10;

/** Copies the metadata of hosts to another store, where that lacks some or has other values. */
export async function copyMetadata(
  source: MetadataSource,
  target: HostLister & MetadataAppender,
  signal: AbortSignal,
): Promise<void> {
  // A pass may overwrite a concurrent change with an older value, so passes repeat until one finds nothing to set.
  for (let pass = 0; pass < passesMax; pass++) {
    await source.settled();
    if ((await copyOnce(source, target, signal)) === 0) return;
  }
}

/** Where metadata comes from. */
type MetadataSource = Pick<SwitchableStore, "hosts" | "settled">;

/** @returns how many hosts were set */
async function copyOnce(
  source: MetadataSource,
  target: HostLister & MetadataAppender,
  signal: AbortSignal,
): Promise<number> {
  let count = 0;
  let after: string | undefined;
  for (;;) {
    signal.throwIfAborted();
    const request = { limit: pageSize, ...(after !== undefined && { after }) };
    const page = await source.hosts(request);
    const beside = new Map((await target.hosts(request)).map((entry) => [entry.hostId, entry]));
    for (const { hostId, metadata } of page) {
      const known = beside.get(hostId) ?? (await knownOf(target, hostId));
      const isSame = Object.entries(metadata).every(([key, value]) => known?.metadata[key] === value);
      if (known !== undefined && isSame) continue;
      await target.setMetadata(hostId, metadata);
      count++;
    }
    after = page.at(-1)?.hostId;
    if (page.length < pageSize) return count;
  }
}

async function knownOf(store: HostLister, hostId: string): Promise<HostEntry | undefined> {
  const [first] = await store.hosts({ prefix: hostId, limit: 1 });
  return first?.hostId === hostId ? first : undefined;
}
