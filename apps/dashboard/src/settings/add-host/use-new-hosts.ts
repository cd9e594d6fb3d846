import { FleetService } from "@mon/proto";
import { useRef } from "preact/hooks";
import { type Query, useQuery } from "../../api/use-query.ts";
import { useClient } from "../../api/use-rpc.ts";

const INTERVAL_MS = 2_000;

interface Seen {
  readonly version: string;
  /** The hosts of the first response. */
  readonly before: ReadonlySet<string>;
  readonly added: readonly string[];
}

/** Returns the keys of the hosts that have appeared since the component was mounted. */
export function useNewHosts(): Query<readonly string[]> {
  const fleet = useClient(FleetService);
  const seen = useRef<Seen | null>(null);
  const load = async (signal: AbortSignal): Promise<readonly string[]> => {
    const { version, hosts } = await fleet.getFleet(
      { knownVersion: seen.current?.version ?? "" },
      { signal },
    );
    if (hosts !== undefined) {
      const before = seen.current?.before ?? new Set(hosts.keys);
      seen.current = { version, before, added: hosts.keys.filter((key) => !before.has(key)) };
    }
    return seen.current?.added ?? [];
  };
  return useQuery("new hosts", load, { intervalMs: INTERVAL_MS });
}
