import { type HostsRequest, ruleHostPrefix } from "@mon/store";

/** Asks a store for the ids under which brokers store the series of rules, and their own metrics. These are no hosts. */
export const ownIdsRequest: HostsRequest = { prefix: ruleHostPrefix, limit: 64 };
