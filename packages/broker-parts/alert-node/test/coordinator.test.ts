import { create } from "@bufbuild/protobuf";
import { SyncAlertsResponseSchema } from "@mon/proto/internal";
import { pino } from "pino";
import { beforeEach, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import type { AlertCluster } from "../src/alert-cluster.ts";
import { EvaluationCoordinator } from "../src/evaluation/coordinator.ts";

const ids = ["a", "b", "c"];
const groups = Array.from({ length: 30 }, (_, i) => `group-${i}`);
const state = {
  members: new Map(ids.map((id) => [id, { state: "active" }])),
  ring: { epoch: 1, members: ids.map((id) => ({ id, weight: 1, zone: "" })), parameters: {} },
};

let clock: VirtualClock;
let running: Map<string, EvaluationCoordinator>;
let refusing: readonly string[];
let impaired: readonly string[];

function start(nodeId: string, { names = groups, downtimeMs = 0 } = {}): EvaluationCoordinator {
  const impairmentOf = (id: string) => (impaired.includes(id) ? "disk_slow" : undefined);
  const coordinator = new EvaluationCoordinator({
    nodeId,
    clock,
    cluster: { state, impairmentOf, silentMsOf: () => undefined } as unknown as AlertCluster,
    writes: { canStore: () => !refusing.includes(nodeId), downtimeMs: () => downtimeMs },
    lacksHolders: () => false,
    everyMs: () => 15_000,
    mayStart: () => {},
    logger: pino({ level: "silent" }),
  });
  coordinator.start();
  coordinator.addGroups(names);
  running.set(nodeId, coordinator);
  return coordinator;
}

/** Lets each running broker ask each other one once a second. */
function pass(seconds: number): void {
  for (let second = 0; second < seconds; second++) {
    clock.advanceSync(1_000);
    for (const asker of running.values())
      for (const [id, asked] of running)
        if (asked !== asker) asker.asking(id)(create(SyncAlertsResponseSchema, { evaluator: asked.status }));
  }
}

/** Returns the brokers that have groups. A group without an owner shows as "", and one with two as "ab". */
function owners(options = {}): string[] {
  const ownersOf = (name: string) => ids.filter((id) => running.get(id)?.isOwn(name, options)).join("");
  return [...new Set(groups.map(ownersOf))].sort();
}

function secondsUntilReady(nodeId: string): number {
  let seconds = 0;
  for (; running.get(nodeId)!.holdReason() !== undefined; seconds++) pass(1);
  return seconds;
}

beforeEach(() => {
  [clock, running, refusing, impaired] = [new VirtualClock(), new Map(), [], []];
  for (const id of ids) start(id).startEvaluating();
  pass(5);
});

it.each<[string, number, () => unknown]>([
  ["dies", 10, () => running.delete("c")],
  ["stops", 1, () => running.get("c")!.stop()],
  ["is starting", 1, () => start("c")],
  ["lacks the rule file", 1, () => start("c", { names: [] }).startEvaluating()],
])("the others take the groups of a broker that %s after %d s", (_, seconds, fail) => {
  expect(owners()).toEqual(ids);
  fail();
  pass(seconds);
  running.delete("c");
  expect(owners()).toEqual(["a", "b"]);
});

it("an impaired broker has groups only if the others are held, and a held one keeps those that need no store", () => {
  impaired = ["a"];
  expect(owners()).toEqual(["b", "c"]);
  refusing = ["b", "c"];
  pass(3);
  expect([owners(), owners({ needsStore: false })]).toEqual([["a"], ["b", "c"]]);
});

it("no group moves when all brokers are held, and the last broker takes all", () => {
  const hostRules = () => running.get("a")!.holdReason({ readsOnlyHostStates: true });
  refusing = ids;
  clock.advanceSync(500);
  expect([owners(), hostRules()]).toEqual([ids, undefined]);
  for (const id of ["b", "c"]) running.delete(id);
  pass(10);
  expect([owners(), hostRules()]).toEqual([["a"], expect.stringContaining("no samples can be stored")]);
});

it.each([
  [ids, 10, 22],
  [ids, 600, 91],
  [["a"], 600, 2],
])(
  "if %j could store nothing for %d s, the wait for the backlog takes %d s (P17)",
  (affected, seconds, expected) => {
    refusing = affected;
    pass(seconds);
    refusing = [];
    expect([secondsUntilReady("a"), running.get("a")!.revision]).toEqual([expected, 1]);
  },
);

it.each([
  [5_000, 0],
  [20_000, 40],
])("a downtime or a pause of %d ms causes a wait of %d s", (downtimeMs, expected) => {
  running.clear();
  start("a", { downtimeMs });
  expect(secondsUntilReady("a")).toBe(expected);
  clock.jump(downtimeMs);
  expect(secondsUntilReady("a")).toBe(expected);
});
