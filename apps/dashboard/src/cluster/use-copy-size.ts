import { AdminService } from "@mon/proto";
import { type Query, useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";

/** The broker keeps its estimate for this long. */
const INTERVAL_MS = 300_000;
const TIMEOUT_MS = 60_000;

/** Returns the bytes that one copy of all data takes on the network; null if the broker cannot tell. @param epoch - of the ring */
export function useCopySize(epoch: bigint): Query<number | null> {
  const admin = useClient(AdminService);
  const load = async (signal: AbortSignal): Promise<number | null> => {
    const { bytes } = await admin.estimateCopySize({}, { signal, timeoutMs: TIMEOUT_MS });
    return bytes === undefined ? null : Number(bytes);
  };
  return useQuery(`copy size ${epoch}`, load, { intervalMs: INTERVAL_MS });
}
