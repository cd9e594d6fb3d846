import { type HostsRequest, ruleHostPrefix } from "@mon/store";

/** Asks a store for the ids under which brokers store the series of rules, and their own metrics. These are no hosts. There are up to 16 for each hour. */
export const ownIdsRequest: HostsRequest = { prefix: ruleHostPrefix, limit: 10_000 };
