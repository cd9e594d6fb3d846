import { create } from "@bufbuild/protobuf";
import { createClient, createRouterTransport } from "@connectrpc/connect";
import { type ScrapeAgent, ScrapeAgentSchema, TargetService, TargetState } from "@mon/proto";
import { TargetPeerService } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { GroupTable } from "../src/targets/group-table.ts";
import { TargetNode } from "../src/targets/target-node.ts";
import { TargetTable } from "../src/targets/target-table.ts";

const whole = { part: 0, hasMore: false };

function agentOf(hostId: string, atMs: number, urls: string[]): ScrapeAgent {
  return create(ScrapeAgentSchema, {
    hostId,
    reportedAtMs: BigInt(atMs),
    jobs: urls.length === 0 ? [] : [{ name: "node", activeTargets: urls.length }],
    targets: urls.map((url) => ({ job: "node", url, state: TargetState.UP })),
  });
}

function urlsOf(agents: readonly ScrapeAgent[]): string[] {
  return agents.flatMap(({ targets }) => targets.map(({ url }) => url));
}

function createTable(bytesMax: number) {
  const time = { nowMs: 0 };
  const table = new TargetTable({ monotonicNow: () => time.nowMs, nextTurn: async () => {}, bytesMax });
  const urls = async (job = "") => urlsOf(await table.list({ job, omitActive: false, omitDropped: false }));
  return { table, time, urls };
}

it("replaces an agent's targets only when all parts have arrived", async () => {
  const { table, urls } = createTable(1e6);
  table.add(agentOf("a", 1, ["old"]), whole);
  table.add(agentOf("a", 2, ["first"]), { part: 0, hasMore: true });
  expect(await urls()).toEqual(["old"]);
  table.add(agentOf("a", 2, ["second"]), { part: 1, hasMore: false });
  expect(() => table.add(agentOf("a", 3, ["late"]), { part: 1, hasMore: false })).toThrow("part 0");
  expect(await urls()).toEqual(["first", "second"]);
  expect(await urls("other")).toEqual([]);
});

it("refuses new agents while it is full, until a silent one expires", async () => {
  const { table, time, urls } = createTable(1_000);
  table.add(agentOf("a", 1, ["a1"]), whole);
  expect(() => table.add(agentOf("b", 1, ["b"]), whole)).toThrow("is full");
  table.add(agentOf("a", 2, ["a2"]), whole);
  time.nowMs = 180_000;
  table.add(agentOf("b", 1, ["b"]), whole);
  expect(await urls()).toEqual(["b"]);
});

it("lists each agent of a cluster once, and says what is missing", async () => {
  const members = new Map(["one", "two", "old"].map((id) => [id, { state: "active" }]));
  const peer = (id: string) => {
    const transport = createRouterTransport((router) =>
      nodes.get(id)?.peerRoutes(router, { assertMember() {} }),
    );
    return { client: () => createClient(TargetPeerService, transport) };
  };
  const nodes: Map<string, TargetNode> = new Map(
    ["one", "two"].map((nodeId) => [
      nodeId,
      new TargetNode({
        cluster: { nodeId, state: { members }, peer },
        groups: new GroupTable(() => 0),
        monotonicNow: () => 0,
      }),
    ]),
  );
  const [one, two] = [...nodes.values()].map(({ service }) =>
    createClient(
      TargetService,
      createRouterTransport((router) => router.service(TargetService, service)),
    ),
  );
  await one!.reportTargets({ agent: agentOf("moved", 2, ["new"]) });
  await two!.reportTargets({ agent: agentOf("moved", 1, ["old"]) });
  await one!.reportTargets({ agent: agentOf("stopped", 1, ["gone"]) });
  await two!.reportTargets({ agent: agentOf("stopped", 2, []) });
  await two!.reportTargets({
    agent: { ...agentOf("large", 1, ["x", "y"]), targets: [], problems: ["no\nDNS"] },
  });

  const { agents, missing } = await one!.listTargets({});
  expect(agents.map(({ hostId }) => hostId)).toEqual(["large", "moved"]);
  expect(urlsOf(agents)).toEqual(["new"]);
  expect(missing).toEqual([
    expect.stringContaining("old did not respond"),
    "the list is too long, and lacks 2 of the targets",
  ]);
  expect(await nodes.get("one")!.problems()).toEqual(["agent large: no?DNS"]);
});
