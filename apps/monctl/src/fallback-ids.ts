import { MatchType } from "@mon/proto";
import { noInstance } from "@mon/store";
import { type Broker, eachPage } from "./broker.ts";

/** The most hosts that a request may name. */
const hostsPerRequest = 10_000;
/** Matches the series that have no label which names a host. */
const unnamed = [
  { label: "instance", value: noInstance },
  ...["host_name", "host_id", "host"].map((label) => ({ label, value: "" })),
];
const named = [{ label: "instance", type: MatchType.NOT_EQUAL, value: noInstance }];

/** Finds the ids that are no hosts: series that name no host are stored under their job's name, or under their sender's. */
export async function fallbackIdsOf(broker: Broker, ids: readonly string[]): Promise<Set<string>> {
  const found = new Set<string>();
  for (let start = 0; start < ids.length; start += hostsPerRequest) {
    const request = { hosts: ids.slice(start, start + hostsPerRequest), matchers: unnamed };
    for await (const page of eachPage((pageToken) =>
      broker.query.queryLatest({ ...request, pageToken }, broker.call),
    )) {
      for (const { hostId } of page.hosts) {
        const { metrics } = await broker.query.listMetrics({ hosts: [hostId], matchers: named }, broker.call);
        if (metrics.length === 0) found.add(hostId);
      }
    }
  }
  return found;
}
