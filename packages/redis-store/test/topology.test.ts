import { expect, onTestFinished, test } from "vitest";
import { slotOf, tagOf } from "../src/servers/slot.ts";
import { strandedIn } from "../src/servers/stranded-slots.ts";
import {
  type ClusterNode,
  hostsFromSlots,
  nodesFrom,
  shardsFromNodes,
  singleShard,
  type Topology,
} from "../src/servers/topology.ts";
import { TopologyKeeper } from "../src/servers/topology-keeper.ts";

test("CLUSTER NODES gives primaries by slots, with replicas that can be reached", () => {
  const text = [
    "07c3 127.0.0.1:30004@31004 slave e7d1 0 1426238317239 4 connected",
    "67ed 127.0.0.1:30002@31002,host-2 master - 0 1426238316232 2 connected 5461-10922 [93-<-292f]",
    "292f 10.0.0.3:30003@31003 master - 0 1426238318243 3 connected 10923-16383 0",
    "6ec2 127.0.0.1:30005@31005 slave,fail 67ed 1426238316232 1426238316232 5 disconnected",
    "824f :30006@31006 slave 292f 0 1426238317741 6 connected",
    "e7d1 :30001@31001 myself,master - 0 0 1 connected 1-5460 [1->-67ed]",
    "aaaa 127.0.0.1:30007@31007 master - 0 0 0 connected",
    "bbbb :0@0 master,noaddr - 0 0 9 disconnected 16384",
    "",
  ].join("\n");
  expect(shardsFromNodes(text, "asked")).toEqual(
    [
      {
        primary: { host: "asked", port: 30_001 },
        replicas: [{ host: "127.0.0.1", port: 30_004 }],
        slots: [[1, 5460]],
      },
      {
        primary: { host: "127.0.0.1", port: 30_002 },
        replicas: [],
        absentReplicas: [{ host: "127.0.0.1", port: 30_005 }],
        slots: [[5461, 10_922]],
      },
      {
        primary: { host: "10.0.0.3", port: 30_003 },
        replicas: [],
        slots: [
          [0, 0],
          [10_923, 16_383],
        ],
      },
    ].sort((a, b) => a.slots[0]![0]! - b.slots[0]![0]!),
  );
});

test("a node that has no name is called by its address, one that tells no host by the one that was asked", () => {
  const slots = [
    [0, 1, ["?", 1, "withoutSeries"]],
    [2, 3, [null, 2, "silent"]],
    [4, 5, ["name", 3, "named"]],
  ];
  const nodes = ["withoutSeries", "silent", "named"].map(
    (id, i) => `${id} 10.0.0.1:${i + 1}@9 master - 0 0 1 connected ${2 * i}-${2 * i + 1}`,
  );
  const shards = shardsFromNodes(nodes.join("\n"), "asked", hostsFromSlots(slots, "asked"));
  expect(shards.map(({ primary }) => primary.host)).toEqual(["10.0.0.1", "asked", "name"]);
});

test("a primary without slots is called by its announced name if the others are", () => {
  const text =
    "a 127.0.0.1:1@9,one master - 0 0 1 connected 0-9\nb 127.0.0.2:2@9,two master - 0 0 0 connected";
  const hostsOf = (host: string) =>
    nodesFrom(text, "asked", new Map([["a", host]])).map(({ address }) => address?.host);
  expect(hostsOf("one")).toEqual(["one", "two"]);
  expect(hostsOf("127.0.0.1")).toEqual(["127.0.0.1", "127.0.0.2"]);
});

function primaryWith(id: string, epoch: number, slots: string): ClusterNode {
  return nodesFrom(`${id} 127.0.0.1:1@9 myself,master - 0 0 ${epoch} connected ${slots}`, "", new Map())[0]!;
}

test("a slot is stranded while only one primary knows of its move", () => {
  const [source, target] = [primaryWith("a", 1, "0-9 [7->-b]"), primaryWith("b", 0, "[7-<-a]")];
  const promoted = primaryWith("c", 2, "0-9");
  const stranded = (...answers: ClusterNode[]) => [
    ...strandedIn({ answers, silent: new Set() }, new Map()).keys(),
  ];
  expect(stranded(source, target)).toEqual([]);
  expect(stranded(source, primaryWith("b", 2, "7"))).toEqual([]);
  expect(stranded(promoted, target)).toEqual([7]);
  expect(stranded(source, promoted, target)).toEqual([7]);
  expect(stranded(source, primaryWith("d", 2, "10-19"))).toEqual([7]);
});

test("keys outside their owner strand a slot, unless it is moving there", () => {
  const holder = primaryWith("b", 2, "10-19");
  const stranded = (owner: ClusterNode, node: ClusterNode) => [
    ...strandedIn(
      { answers: [owner, node], silent: new Set(), strays: [{ node, slot: 7 }] },
      new Map(),
    ).keys(),
  ];
  expect(stranded(primaryWith("a", 1, "0-9"), holder)).toEqual([7]);
  expect(stranded(primaryWith("a", 1, "0-9 [7->-b]"), primaryWith("b", 2, "10-19 [7-<-a]"))).toEqual([]);
});

test("a primary that cannot be asked strands no slot, and frees none", () => {
  const survey = { answers: [primaryWith("c", 2, "0-9")], silent: new Set(["b"]) };
  const before = new Map([[7, primaryWith("b", 0, "[7-<-a]")]]);
  expect(strandedIn(survey, new Map()).size).toBe(0);
  expect(strandedIn(survey, before)).toEqual(before);
  expect(strandedIn(undefined, before)).toEqual(before);
  expect(strandedIn({ ...survey, silent: new Set() }, before).size).toBe(0);
});

test("the CRC is XMODEM's, and each slot has a tag", () => {
  expect(slotOf("123456789")).toBe(0x31c3);
  for (let slot = 0; slot < 16_384; slot += 97) expect(slotOf(tagOf(slot))).toBe(slot);
});

function viewOf(host: string, epoch: number, isAgreed = true): Topology {
  return singleShard({ host, port: 1 }, [], { epoch, isAgreed });
}

test("a view that is older than the last is dropped, and hints lead to one question at a time", async () => {
  const answers: PromiseWithResolvers<Topology>[] = [];
  const source = {
    discover: () => {
      const answer = Promise.withResolvers<Topology>();
      answers.push(answer);
      return answer.promise;
    },
    isPrimary: async () => true,
    close: () => {},
  };
  const seen: number[] = [];
  let taken = Promise.withResolvers<void>();
  const times = { refreshIntervalMs: 60_000, hintGapMs: 0, answerTimeoutMs: 60_000, steadyMs: 60_000 };
  const keeper = new TopologyKeeper(source, times, ({ epoch }) => {
    seen.push(epoch);
    taken.resolve();
  });
  const asked = async (count: number) => {
    while (answers.length < count) await new Promise((resolve) => setImmediate(resolve));
  };
  const started = keeper.start();
  answers[0]!.resolve(viewOf("a", 5));
  await started;
  keeper.hint();
  keeper.hint();
  await asked(2);
  keeper.hint();
  answers[1]!.resolve(viewOf("b", 4));
  await asked(3);
  expect(seen).toEqual([5]);
  taken = Promise.withResolvers();
  answers[2]!.resolve(viewOf("a", 6));
  await taken.promise;
  expect(seen).toEqual([5, 6]);
  expect(answers).toHaveLength(3);
  keeper.close();
  keeper.hint();
  expect(answers).toHaveLength(3);
});

test("an answer that does not come holds up no other question, and counts when it comes late", async () => {
  const answers: PromiseWithResolvers<Topology>[] = [];
  const source = {
    discover: () => {
      const answer = Promise.withResolvers<Topology>();
      answers.push(answer);
      return answer.promise;
    },
    isPrimary: async () => true,
    close: () => {},
  };
  const seen: number[] = [];
  const times = { refreshIntervalMs: 60_000, hintGapMs: 0, answerTimeoutMs: 1, steadyMs: 60_000 };
  const keeper = new TopologyKeeper(source, times, ({ epoch }) => seen.push(epoch));
  const started = keeper.start();
  answers[0]!.resolve(viewOf("a", 1));
  await started;
  keeper.hint();
  while (answers.length < 3) await new Promise((resolve) => setImmediate(resolve));
  answers[1]!.resolve(viewOf("b", 2));
  await answers[1]!.promise;
  await new Promise((resolve) => setImmediate(resolve));
  expect(seen).toEqual([1, 2]);
  keeper.close();
});

test("epochs that restarted are accepted when they are steady, agreed on, and no primary contradicts them", async () => {
  const primaries = new Set(["a", "b"]);
  let answer = viewOf("a", 5);
  let asked = Promise.withResolvers<void>();
  const source = {
    discover: async () => {
      setImmediate(asked.resolve);
      return answer;
    },
    isPrimary: async ({ host }: { host: string }) => primaries.has(host),
    close: () => {},
  };
  let primary = "";
  const times = { refreshIntervalMs: 60_000, hintGapMs: 0, answerTimeoutMs: 60_000, steadyMs: 0 };
  const open = async (steadyMs: number): Promise<TopologyKeeper> => {
    const keeper = new TopologyKeeper(source, { ...times, steadyMs }, ({ shards }) => {
      primary = shards[0]!.primary.host;
    });
    onTestFinished(() => keeper.close());
    answer = viewOf("a", 5);
    await keeper.start();
    return keeper;
  };
  const primaryAfter = async (keeper: TopologyKeeper, view: Topology): Promise<string> => {
    answer = view;
    asked = Promise.withResolvers();
    keeper.hint();
    await asked.promise;
    return primary;
  };
  const keeper = await open(0);
  expect(await primaryAfter(keeper, viewOf("b", 1))).toBe("a");
  primaries.delete("a");
  expect(await primaryAfter(keeper, viewOf("b", 1, false))).toBe("a");
  expect(await primaryAfter(await open(60_000), viewOf("b", 1))).toBe("a");
  expect(await primaryAfter(keeper, viewOf("b", 1))).toBe("b");
  expect(await primaryAfter(keeper, viewOf("a", 2))).toBe("a");
  // The primary is the same but the epochs were reset. Later views are compared with the new epoch.
  primaries.add("a");
  await primaryAfter(keeper, viewOf("a", 0));
  expect(await primaryAfter(keeper, viewOf("b", 1))).toBe("b");
});
