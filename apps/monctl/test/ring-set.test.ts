import { MemberState, PeerHealth } from "@mon/proto";
import { expect, it } from "vitest";
import { startBroker } from "./support/broker.ts";
import { runToEnd } from "./support/run.ts";

const ring = {
  epoch: 2n,
  members: ["b1", "b2", "b3"].map((nodeId) => ({ nodeId, weight: 1 })),
  parameters: {
    vnodes: 150,
    hash: "crc32-fmix32",
    seed: 0,
    shardBucketMs: 3_600_000n,
    replicationFactor: 2,
  },
};

it("ring set shows what moves, and changes copies, weights and zones at once", async () => {
  await using broker = await startBroker({
    admin: { getRing: () => ({ ring }), listMembers: () => ({}), setRing: () => ({ isPending: true }) },
  });
  const set = (...args: string[]) => runToEnd(["ring", "set", ...args, "--json", "--broker", broker.url]);
  const asked = () => broker.requests.filter(({ method }) => method === "SetRing").length;
  const settings = ["--copies", "3", "--weight", "b3=300", "--zone", "b3=east"];
  const dry = await set(...settings, "--dry-run");
  expect([dry.code, asked(), JSON.parse(dry.stdout).moved]).toEqual([0, 0, 1]);
  const done = await set(...settings);
  expect([done.code, asked()]).toEqual([0, 1]);
  expect(done.stderr).toContain("data is being handed over");
  for (const wrong of [[], ["--copies", "9"], ["--weight", "b3"], ["--weight", "b3=0"]])
    expect((await set(...wrong)).code).toBe(2);
  expect([(await set("--weight", "b9=100")).code, asked()]).toEqual([3, 1]);
});

it("ring set changes the number of virtual nodes, which evens out the shares", async () => {
  await using broker = await startBroker({
    admin: { getRing: () => ({ ring }), listMembers: () => ({}), setRing: () => ({ isPending: true }) },
  });
  const set = (count: string) =>
    runToEnd(["ring", "set", "--virtual-nodes", count, "--json", "--broker", broker.url]);
  const { moved } = JSON.parse((await set("600")).stdout);
  expect(moved).toBeGreaterThan(0.1);
  expect(broker.requests.at(-1)).toMatchObject({ method: "SetRing", message: { vnodes: 600 } });
  for (const wrong of ["0", "641", "1e2"]) expect((await set(wrong)).code).toBe(2);
});

it("ring set says that its change is queued, and ring abort that a queued change has begun", async () => {
  let pending: typeof ring | undefined = { ...ring, epoch: 8n };
  await using broker = await startBroker({
    admin: {
      getRing: () => ({ ring, pending }),
      listMembers: () => ({}),
      setRing: () => ({ isPending: true }),
      abortHandOver: () => ({ epoch: 7n }),
    },
  });
  const notesOf = async (...args: string[]) =>
    (await runToEnd(["ring", ...args, "--broker", broker.url])).stderr;
  expect(await notesOf("set", "--copies", "3", "--yes")).toContain("queued behind the one in progress");
  expect(await notesOf("abort")).toContain("a change that was queued has now begun");
  pending = undefined;
  expect(await notesOf("abort")).toBe("");
});

it("cluster replace has a dead broker give its share up, and says how to go on", async () => {
  let state: MemberState = MemberState.DOWN;
  await using broker = await startBroker({
    admin: {
      getRing: () => ({ ring }),
      listMembers: () => ({
        members: [
          { facts: { nodeId: "b1" }, state: MemberState.ACTIVE },
          { facts: { nodeId: "b3" }, state, health: PeerHealth.DOWN },
        ],
      }),
      remove: ({ mayReturn }) => {
        if (mayReturn) state = MemberState.LEFT;
        return {};
      },
    },
  });
  const { code, stdout, stderr } = await runToEnd(["cluster", "replace", "b3", "--broker", broker.url]);
  expect([code, stdout]).toEqual([0, "b3: left\n"]);
  expect(stderr).toContain("start it with an empty data directory");
});

it.each([
  ["all have room", 700n, [], 0, "data is being handed over"],
  ["one lacks space", 500n, [], 6, "b1 needs about"],
  ["one does not respond", 700n, ["b4 is down"], 6, "b4 is down"],
])("ring set --shard-by host checks the brokers' disks: %s", async (_, freeBytes, missing, code, text) => {
  const stores = ring.members.map(({ nodeId }) => ({ nodeId, bytes: 900n, freeBytes }));
  const changes: unknown[] = [];
  await using broker = await startBroker({
    admin: {
      getRing: () => ({ ring }),
      listMembers: () => ({}),
      listStoreSizes: () => ({ stores, missing }),
      setRing: ({ shardByHost }) => ({ isPending: changes.push(shardByHost) > 0 }),
    },
  });
  const set = (...args: string[]) =>
    runToEnd(["ring", "set", "--shard-by", "host", ...args, "--broker", broker.url]);
  expect(await set()).toMatchObject({ code, stderr: expect.stringContaining(text) });
  expect(changes).toEqual(code === 0 ? [true] : []);
  expect([(await set("--ignore-space")).code, changes.at(-1)]).toEqual([0, true]);
});

it("ring set --zone-quorum switches the setting, unless the brokers share a Redis", async () => {
  let isStoreShared = true;
  const changes: unknown[] = [];
  await using broker = await startBroker({
    admin: {
      getRing: () => ({ ring, zoneQuorum: { isOn: false } }),
      listMembers: () => ({ isStoreShared }),
      setRing: (request) => ({ isPending: changes.push(request.zoneQuorum) < 0 }),
    },
  });
  const set = (value: string) => runToEnd(["ring", "set", "--zone-quorum", value, "--broker", broker.url]);
  expect(await set("on")).toMatchObject({
    code: 6,
    stderr: expect.stringContaining("only for embedded stores"),
  });
  isStoreShared = false;
  expect(await set("on")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("three zones and three copies"),
  });
  expect([(await set("off")).code, (await set("yes")).code, changes]).toEqual([0, 2, [true, false]]);
});

it("ring set names the zone quorum, and does not give it up while a zone is silent (P5)", async () => {
  let health: PeerHealth = PeerHealth.SUSPECT;
  const members = ring.members.map((member) => ({ ...member, zone: member.nodeId }));
  await using broker = await startBroker({
    admin: {
      getRing: () => ({
        ring: { ...ring, members, parameters: { ...ring.parameters, replicationFactor: 3 } },
        zoneQuorum: { isOn: true, applies: true, coveredZones: ["b1", "b2", "b3"] },
      }),
      listMembers: () => ({ members: [{ facts: { nodeId: "b1" }, health }] }),
      setRing: () => ({ isPending: true }),
    },
  });
  const set = (...args: string[]) => runToEnd(["ring", "set", ...args, "--broker", broker.url]);
  const stderr = expect.stringContaining("start or remove b1 first");
  for (const change of ["--zone-quorum=off", "--copies=2", "--zone=b2=east"]) {
    expect(await set(change, "--dry-run")).toMatchObject({ code: 0, stderr });
    expect(await set(change, "--yes")).toMatchObject({ code: 6, stderr });
  }
  expect((await set("--weight=b2=200")).code).toBe(0);
  health = PeerHealth.ALIVE;
  expect((await set("--zone-quorum=off", "--dry-run")).stderr).toContain("zone quorum from on to off");
  const done = await set("--zone-quorum=off");
  expect(done).toMatchObject({ code: 0, stderr: expect.stringContaining("zone quorum from on to off") });
  expect(done.stdout + done.stderr).not.toContain("another holder");
});

it.each([
  [{ isOn: false }, "the zone quorum is off"],
  [{ isOn: true }, "applies only with three zones"],
  [{ isOn: true, applies: true, unconfirmed: ["b2"] }, "has yet to be confirmed by: b2"],
  [{ isOn: true, applies: true }, "tolerates the loss of one zone at a time"],
])("ring describes the zone quorum %j", async (zoneQuorum, text) => {
  const members = ring.members.map((member) => ({ ...member, zone: member.nodeId }));
  await using broker = await startBroker({
    admin: { getRing: () => ({ ring: { ...ring, members }, zoneQuorum }) },
  });
  expect((await runToEnd(["ring", "--broker", broker.url])).stderr).toContain(text);
  expect(JSON.parse((await runToEnd(["ring", "--json", "--broker", broker.url])).stdout)).toMatchObject({
    zoneQuorum,
  });
});

it.each([
  [["x"], false],
  [["y"], true],
])(
  "cluster remove warns of a loss unless the dead zone is among the covered ones, %j",
  async (coveredZones, warns) => {
    const members = ring.members.map((member) => ({ ...member, zone: member.nodeId === "b1" ? "y" : "x" }));
    let removed = 0;
    await using broker = await startBroker({
      admin: {
        getRing: () => ({ ring: { ...ring, members }, zoneQuorum: { coveredZones } }),
        listMembers: () => ({
          members: [
            { facts: { nodeId: "b1" }, state: MemberState.ACTIVE },
            ...["b2", "b3"]
              .slice(removed)
              .map((nodeId) => ({ facts: { nodeId }, state: MemberState.DOWN, health: PeerHealth.DOWN })),
          ],
        }),
        remove: () => {
          removed++;
          return {};
        },
      },
    });
    const { stderr } = await runToEnd(["cluster", "remove", "b2", "--broker", broker.url]);
    expect([removed, stderr.includes("is down, too")]).toEqual([1, warns]);
  },
);
