import { StoreError } from "@mon/store";
import type { ReadServers } from "./replica-view.ts";

/** The maximum number of attempts for a read that packing or a failover interrupts. */
const attemptsMax = 8;

/**
 * Runs a read of one host so that all of it comes from the same server (R15), and restarts it if the link changes. Otherwise a
 * read across a failover could miss data: the old primary has already deleted the packed fragments, and the new one has not yet
 * received their chunk.
 *
 * @param read - returns undefined if something that it had listed is gone, and is then called again. Its argument says whether
 * the link has changed since the previous call.
 * @throws {StoreError} STORE_UNAVAILABLE if every attempt is interrupted
 */
export async function stableRead<T>(
  servers: ReadServers,
  slot: number,
  read: (hasLinkChanged: boolean) => Promise<T | undefined>,
  begun: number = servers.incarnation(slot, "read"),
): Promise<T> {
  let incarnation = begun;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const now = servers.incarnation(slot, "read");
    const hasLinkChanged = now !== incarnation;
    incarnation = now;
    const found = await read(hasLinkChanged);
    if (found !== undefined && servers.incarnation(slot, "read") === incarnation) return found;
  }
  throw new StoreError(
    "STORE_UNAVAILABLE",
    `the data of the host changed at each of ${attemptsMax} reads: try again`,
  );
}
