import { Code, createClient, createRouterTransport } from "@connectrpc/connect";
import { ClaimService } from "@mon/proto";
import { externalLabelsPart, LocalLog } from "@mon/shared-state";
import { expect, it } from "vitest";
import { claimFromMessage } from "../src/claims/claim-messages.ts";
import { ClaimNode } from "../src/claims/claim-node.ts";
import { ClaimTable } from "../src/claims/claim-table.ts";
import { SiteLabels } from "../src/claims/site-labels.ts";
import { GroupTable } from "../src/targets/group-table.ts";

const defaults = {
  hostId: "web",
  machineId: "m",
  scrapeGroup: "",
  sinceMs: 0n,
  collectors: [],
  listId: "l",
  targets: "",
  sharedTargets: "",
  isStopped: false,
};

function setUp() {
  const world = { nowMs: 1, isSupported: true, brokerLabels: {}, series: [] as Record<string, string>[] };
  const now = () => world.nowMs;
  const groups = new GroupTable(now);
  const node = new ClaimNode({
    cluster: undefined,
    isSupported: () => world.isSupported,
    siteLabels: new SiteLabels({
      part: new LocalLog(() => undefined).open(externalLabelsPart),
      brokerSets: () => [Object.entries<string>(world.brokerLabels)],
      isReplicaLabel: (name) => name === "__replica__",
    }),
    groups,
    findSeries: async () => world.series,
    monotonicNow: now,
    wallNow: now,
  });
  const client = createClient(
    ClaimService,
    createRouterTransport((router) => router.service(ClaimService, node.service)),
  );
  const claim = (runId: string, fields = {}, more = {}) => {
    world.nowMs++;
    return client.claimSeries({ claim: { ...defaults, runId, ...fields }, ...more });
  };
  const added = async (labels: Record<string, string>, fields = {}) =>
    (await claim("run", fields, { externalLabels: { labels } })).addedLabels?.labels;
  return { world, node, groups, client, claim, added };
}

it("refuses a later run only what an earlier one writes, until that stops or expires", async () => {
  const { world, node, claim } = setUp();
  await claim("first", { collectors: ["cpu"], targets: "db a" });
  expect((await claim("other", { collectors: ["disk"], targets: "db b" })).conflicts).toEqual([]);
  expect((await claim("sibling", { collectors: ["cpu"] })).conflicts).toMatchObject([
    { isSameMachine: true },
  ]);
  expect(node.problems).toEqual([]);

  const clone = { machineId: "n", collectors: ["cpu", "load"], targets: "db a\ndb c" };
  expect((await claim("clone", clone)).conflicts).toMatchObject([
    { runId: "first", collectors: ["cpu"], targets: "db a" },
  ]);
  expect(node.problems).toEqual([expect.stringContaining("host id web")]);

  await claim("first", { isStopped: true });
  expect(await claim("clone", clone, { awaitedRunIds: ["first"] })).toMatchObject({
    conflicts: [{ runId: "sibling", targets: "" }],
    stoppedRunIds: ["first"],
  });
  world.nowMs += 45_000;
  expect((await claim("clone", clone)).conflicts).toEqual([]);
  expect(node.problems).toEqual([]);
});

it("lets only the agents of one group share a target, and keeps a run's rank after a failover", async () => {
  const { claim } = setUp();
  const shared = (hostId: string, scrapeGroup: string) => ({ hostId, scrapeGroup, sharedTargets: "db a" });
  await claim("a", shared("a", "main"));
  expect((await claim("x", shared("x", "other"))).conflicts).toMatchObject([{ hostId: "a" }]);
  expect((await claim("b", shared("b", "main"))).conflicts).toEqual([]);
  expect((await claim("older", { targets: "db a", sinceMs: 1n })).conflicts).toEqual([]);
});

it("refuses a malformed claim, and leaves out the targets of forbidden hosts", async () => {
  const { claim } = setUp();
  for (const fields of [{ runId: "" }, { targets: "db" }, { collectors: ["a b"] }])
    await expect(claim("run", fields)).rejects.toMatchObject({ code: Code.InvalidArgument });
  const { targets } = claimFromMessage(
    { ...defaults, runId: "a", targets: "db a\nweb a\nlocalhost a" },
    "web*",
  );
  expect([...targets]).toEqual(["web a", "localhost a"]);
});

it("passes on claims and their ends, and starts again after a broker's restart", () => {
  const session = { destroyed: false };
  const [own, peer, restarted] = ["1", "2", "3"].map((epoch) => new ClaimTable(epoch, () => 0));
  const claimOf = (runId: string) => claimFromMessage({ ...defaults, runId, targets: "db a" });
  const conflictsAfterPull = (from: ClaimTable): number => {
    from.expire();
    own!.merge("peer", from.changesAfter(own!.positionOf("peer")));
    return own!.index.conflictsOf(claimOf("z")).length;
  };
  peer!.put(claimOf("a"), session);
  expect(conflictsAfterPull(peer!)).toBe(1);
  expect(peer!.changesAfter(own!.positionOf("peer")).claims).toEqual([]);
  session.destroyed = true;
  expect(conflictsAfterPull(peer!)).toBe(0);
  peer!.put(claimOf("b"), undefined);
  expect([conflictsAfterPull(peer!), conflictsAfterPull(restarted!)]).toEqual([1, 0]);
});

it("records the first external labels once all brokers are upgraded, and adds those of other sites", async () => {
  const { world, added } = setUp();
  world.isSupported = false;
  expect(await added({ site: "us" })).toBeUndefined();
  world.isSupported = true;
  expect(await added({ site: "eu", __replica__: "0" })).toEqual({});
  expect(await added({ site: "eu", __replica__: "1" })).toEqual({});
  expect(await added({ site: "us", __replica__: "0" })).toEqual({ site: "us" });
});

it("prefers the brokers' external labels, also when they change together with an agent's", async () => {
  const { world, added } = setUp();
  world.brokerLabels = { site: "eu" };
  expect([await added({ site: "us" }), await added({ site: "eu" })]).toEqual([{ site: "us" }, {}]);
  world.brokerLabels = { site: "europe" };
  expect([await added({ site: "eu" }), await added({ site: "europe" })]).toEqual([{}, {}]);
});

it("leaves the labels of a group undecided while it has an older agent", async () => {
  const { groups, added } = setUp();
  const beat = (canAddLabels: boolean) =>
    groups.heartbeat(
      {
        group: "main",
        hostId: "old",
        agentId: "a",
        configDigest: "c",
        listId: "l",
        targetIds: "",
        isLeaving: false,
        canAddLabels,
      },
      "*",
    );
  await added({});
  beat(false);
  expect(await added({ site: "us" }, { scrapeGroup: "main", listId: "g" })).toBeUndefined();
  beat(true);
  expect(await added({ site: "us" }, { scrapeGroup: "main", listId: "g" })).toEqual({ site: "us" });
});

it("names former series only if they are open, not yet replaced, and no other agent writes them", async () => {
  const { world, client, claim } = setUp();
  const targets = ["a", "b", "c", "d"].map((instance) => ({
    key: `db ${instance}`,
    formerLabels: { instance },
    labels: { instance, site: "us" },
  }));
  world.series = [{ instance: "a" }, { instance: "b" }, { instance: "b", site: "us" }, { instance: "c" }];
  await claim("other", { targets: "db c" });
  expect((await client.findFormerSeries({ runId: "run", targets })).indexes).toEqual([0]);
});
