import { Code, ConnectError } from "@connectrpc/connect";
import { useMemo, useState } from "preact/hooks";
import { usePoller } from "../api/use-poller.ts";
import { usePageTools } from "../shell/page-context.ts";
import type { HostFilter } from "./host-query.ts";
import { type HostPage, HostTable } from "./host-table.ts";

/** How often last values of hosts are asked for, and hosts themselves when one has changed, in milliseconds. */
const HOSTS_INTERVAL_MS = 2_000;

/**
 * Keeps a page of the table of hosts up to date; null before the first answer. While another page is asked for, the last one stays.
 *
 * @param onLost - called when no page begins there any more
 */
export function useHosts(filter: HostFilter, onLost: () => void): HostPage | null {
  const { broker, clock, changes } = usePageTools();
  const table = useMemo(() => new HostTable(broker, changes), [broker, changes]);
  const [page, setPage] = useState<HostPage | null>(null);
  const { search, states, source, maintained, sort, after } = filter;
  const read = async (signal: AbortSignal): Promise<void> => {
    try {
      const next = await table.read(filter, clock.now(), signal);
      if (!signal.aborted) setPage(next);
    } catch (error) {
      // The status is asked at the same pace and says that the broker does not answer; the rows stay as they were.
      if (ConnectError.from(error).code === Code.InvalidArgument && after !== "") onLost();
    }
  };
  usePoller(JSON.stringify([search, states, source, maintained, sort, after]), read, () => HOSTS_INTERVAL_MS);
  return page;
}
