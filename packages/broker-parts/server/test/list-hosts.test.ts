import { createClient, createRouterTransport } from "@connectrpc/connect";
import { QueryService } from "@mon/proto";
import { StoreSource } from "@mon/query";
import { MemoryStore } from "@mon/store";
import { hourlyRuleHostId, ruleHostPrefix } from "@mon/store/internal";
import { expect, it } from "vitest";
import { createQueryService } from "../src/services/query-service.ts";

it("fills pages with hosts, however many ids of rules lie between them", async () => {
  const store = new MemoryStore();
  await store.open();
  const ofRules = Array.from({ length: 10 }, (_, hour) =>
    hourlyRuleHostId(`${ruleHostPrefix}0000-00-00T01-0`, hour * 3_600_000),
  );
  for (const hostId of ["db-1", ...ofRules, "web-1", "web-2", "web-3"])
    await store.setMetadata(hostId, { os: "linux" });
  const service = createQueryService({
    source: new StoreSource(store),
    liveness: { lastHeartbeatMs: () => 0 },
    watch: { activityOf: async () => new Map() },
    clockProblem: () => undefined,
  } as unknown as Parameters<typeof createQueryService>[0]);
  const client = createClient(
    QueryService,
    createRouterTransport((router) => void router.service(QueryService, service)),
  );

  const first = await client.listHosts({ pageSize: 3 });
  const second = await client.listHosts({ pageSize: 3, pageToken: first.nextPageToken });
  expect([first, second].map(({ hosts }) => hosts.map(({ hostId }) => hostId))).toEqual([
    ["db-1", "web-1", "web-2"],
    ["web-3"],
  ]);
  expect([first.hostsTotal, second.nextPageToken]).toEqual([4n, ""]);
});
