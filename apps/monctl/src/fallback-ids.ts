import { MatchType } from "@mon/proto";
import { noInstance } from "@mon/store/internal";
import { type Broker, eachPage } from "./broker.ts";

/** Maximum number of hosts in a request. For more, the broker searches all hosts by its index. */
const hostsPerRequest = 10_000;
/** Matches series that have no label that identifies a host. */
const unnamed = [
  { label: "instance", value: noInstance },
  ...["host_name", "host_id", "host"].map((label) => ({ label, value: "" })),
];
const named = [{ label: "instance", type: MatchType.NOT_EQUAL, value: noInstance }];

/** Returns the fallback ids among `ids`: names of jobs or senders, under which series without a host are stored. */
export async function fallbackIdsOf(broker: Broker, ids: readonly string[]): Promise<Set<string>> {
  const found = new Set<string>();
  if (ids.length === 0) return found;
  const wanted = new Set(ids);
  const request = {
    hosts: ids.length > hostsPerRequest ? [] : [...ids],
    matchers: unnamed,
    pageSize: hostsPerRequest,
  };
  for await (const page of eachPage((pageToken) =>
    broker.query.queryLatest({ ...request, pageToken }, broker.call),
  )) {
    for (const { hostId } of page.hosts.filter(({ hostId }) => wanted.has(hostId))) {
      const { metrics } = await broker.query.listMetrics({ hosts: [hostId], matchers: named }, broker.call);
      if (metrics.length === 0) found.add(hostId);
    }
  }
  return found;
}
