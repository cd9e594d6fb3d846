import type { HostLookup } from "@mon/intake";
import type { QuerySource } from "@mon/query";

/** A host exists when it has data, or when it is watched: a listed host may not have reported yet. */
export function createHostLookup(
  source: QuerySource,
  findWatched: (hostId: string) => Promise<unknown>,
): HostLookup {
  return async (hostId) => {
    const [first] = await source.view().hosts({ prefix: hostId, limit: 1 });
    // Reports must not be refused because the one broker that would watch the host is away.
    return first?.hostId === hostId || (await findWatched(hostId).catch(() => undefined)) !== undefined;
  };
}
