import { type HostsRequest, ruleHostPrefix } from "@mon/store";

/**
 * A store request for the ids under which brokers store rule results and their own metrics. These ids are not real hosts. There
 * are up to 16 for each hour.
 */
export const ownIdsRequest: HostsRequest = { prefix: ruleHostPrefix, limit: 10_000 };
