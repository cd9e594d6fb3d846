import { setTimeout as delay } from "node:timers/promises";
import { MemberState } from "@mon/proto";
import { until } from "../../harness/until.ts";
import { cutsOf, type PartitionShape } from "../raft/fault.ts";
import { shiftClock } from "./chaos-broker.ts";
import type { FaultContext, Scenario } from "./fault-context.ts";
import { impairedScenarios } from "./impaired-scenarios.ts";
import { overloadScenario } from "./overload-scenario.ts";
import { TokenClients } from "./token-clients.ts";

/** How long a killed broker stays stopped, in milliseconds. This is long enough for it to be marked as down. */
const awayMs = 12_000;
/** How long a majority of the brokers stays stopped, in milliseconds. */
const majorityAwayMs = 30_000;
/** How long a broker that was killed during a data transfer stays stopped, in milliseconds. */
const shortlyAwayMs = 3_000;
const cutMs = 15_000;
/** By the end of this partition, the kernel waits half a minute between two SYNs of one connection attempt. */
const longCutMs = 45_000;
/** How long an election may take after a partition: the connect timeout, the reconnect backoff and a few election timeouts. */
const electionMsMax = 15_000;
const hourMs = 3_600_000;
/** Throttles data transfers, so that a broker can be killed in the middle of one. */
const slowCopies = ["cluster.copyBytesPerSecondMax=65536"];

/** The scenarios by name. */
export const scenarios = {
  "kill-owner": { run: (context) => killed(context, anyOf(context)) },
  "kill-leader": { run: async (context) => await killed(context, await context.brokers.leader()) },
  "many-reports": {
    burst: 40,
    reportsMin: 100_000,
    async run(context) {
      const { brokers, note } = context;
      const leader = await brokers.leader();
      const { admin } = brokers.running.get(leader)!;
      const { voters } = await admin.getRaftStatus({});
      const next = pick(
        context,
        voters.filter((id) => id !== leader),
      );
      await admin.transferLeadership({ nodeId: next });
      note("change of the leader");
    },
  },
  pause: { run: (context) => paused(context, 5_000) },
  "pause-long": { run: (context) => paused(context, 30_000) },
  "freeze-leader": { run: async (context) => await paused(context, 10_000, await context.brokers.leader()) },
  partition: { needsProxies: true, run: (context) => cutOff(context, "isolated") },
  "partition-total": { needsProxies: true, run: cutAll },
  "partition-one-way": {
    needsProxies: true,
    run: (context) => cutOff(context, context.random() < 0.5 ? "mute" : "deaf"),
  },
  metadata: {
    needsProxies: true,
    async run(context) {
      const clients = new TokenClients(context.brokers, context.members, context.random);
      try {
        await killed(context, await context.brokers.leader());
        await cutOff(context, "isolated", await context.brokers.leader());
        await cutOff(context, "mute", await context.brokers.leader());
      } finally {
        await clients.stop();
      }
      for (const text of clients.failures()) context.alarm(text);
    },
  },
  grow: {
    async run(context) {
      const { members, joiners } = context;
      const [one, other] = joiners;
      await joined(context, [one], [...members, one]);
      await joined(context, [other], [...members, ...joiners]);
      await left(context, [one], [...members, other]);
      await left(context, [other], members);
    },
  },
  "join-two": {
    async run(context) {
      const { members, joiners } = context;
      await joined(context, joiners, [...members, ...joiners]);
      await left(context, joiners, members);
    },
  },
  "kill-source": {
    movesData: true,
    set: slowCopies,
    run: (context) =>
      killedWhileMoving(context, async () => {
        const leader = await context.brokers.leader();
        return pick(
          context,
          context.members.filter((id) => id !== leader),
        );
      }),
  },
  "kill-target": {
    movesData: true,
    set: slowCopies,
    run: (context) => killedWhileMoving(context, async () => context.joiners[0]),
  },
  "kill-moving-leader": {
    movesData: true,
    set: slowCopies,
    run: (context) => killedWhileMoving(context, () => context.brokers.leader()),
  },
  roll: {
    async run({ brokers, members, note }) {
      for (const nodeId of members) {
        await brokers.end(nodeId, "SIGTERM");
        await brokers.restart(nodeId);
        await brokers.settled(members);
        note("restart");
      }
    },
  },
  restart: {
    async run({ brokers, members, note, writable }) {
      await Promise.all(members.map((nodeId) => brokers.end(nodeId)));
      note("kill of all");
      const restarted = Promise.all(members.map((nodeId) => brokers.restart(nodeId)));
      await writable("the death of all");
      await restarted;
      await brokers.settled(members);
    },
  },
  "two-dead": {
    async run(context) {
      const survivor = anyOf(context);
      const dead = context.members.filter((nodeId) => nodeId !== survivor);
      await Promise.all(dead.map((nodeId) => context.brokers.end(nodeId)));
      context.note("kill of two");
      await delay(majorityAwayMs);
      await startedInOrder(context, dead, 1);
    },
  },
  "start-in-order": {
    async run(context) {
      const { brokers, members, note } = context;
      await Promise.all(members.map((nodeId) => brokers.end(nodeId)));
      note("kill of all");
      await startedInOrder(context, members, 2);
    },
  },
  "replace-disk": { movesData: true, run: (context) => diskReplaced(context, context.members[2]!) },
  "first-disk": { movesData: true, run: (context) => diskReplaced(context, context.members[0]!) },
  "removed-back": {
    movesData: true,
    async run(context) {
      const { brokers, members, note, writable } = context;
      const nodeId = anyOf(context);
      await brokers.end(nodeId);
      await removed(context, nodeId);
      await refused(context, nodeId, 78);
      await brokers.running.get(brokers.ids[0]!)!.admin.readmit({ nodeId });
      await brokers.restart(nodeId);
      note("return");
      await writable("the return of a removed one");
      await brokers.settled(members);
    },
  },
  clock: {
    async run(context) {
      const { brokers, members, note, writable } = context;
      const broker = brokers.running.get(anyOf(context))!;
      for (const hours of [1, -1]) {
        shiftClock(broker, hours * hourMs);
        note("clock step");
        try {
          await writable("the step of a clock");
          await until("one whose clock is off to refuse reports", async () => !(await broker.isReady()));
        } finally {
          shiftClock(broker, 0);
        }
        await brokers.settled(members);
      }
    },
  },
  "full-disk": {
    needsSmallDisks: true,
    async run(context) {
      const { brokers, members, note, writable } = context;
      const disk = brokers.diskOf(anyOf(context));
      await disk.fill();
      note("full disk");
      try {
        await writable("a disk that is full");
        await delay(awayMs);
      } finally {
        await disk.free();
      }
      await brokers.settled(members);
    },
  },
  ...impairedScenarios,
  overload: overloadScenario,
} as const satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof scenarios;
/** The names of {@link scenarios}. */
export const scenarioNames = Object.keys(scenarios) as ScenarioName[];

function pick({ random }: FaultContext, nodeIds: readonly string[]): string {
  return nodeIds[Math.floor(random() * nodeIds.length)]!;
}

function anyOf(context: FaultContext): string {
  return pick(context, context.members);
}

async function killed({ brokers, members, note, writable }: FaultContext, nodeId: string): Promise<void> {
  await brokers.end(nodeId);
  note("kill");
  await writable(`the death of ${nodeId}`);
  await delay(awayMs);
  await brokers.restart(nodeId);
  await brokers.settled(members);
}

async function paused(context: FaultContext, forMs: number, nodeId = anyOf(context)): Promise<void> {
  const { brokers, members, note, writable } = context;
  const broker = brokers.running.get(nodeId)!;
  broker.signal("SIGSTOP");
  note("pause");
  try {
    await Promise.all([writable("one that stands still"), delay(forMs)]);
  } finally {
    broker.signal("SIGCONT");
  }
  await writable("a broker going on");
  await brokers.settled(members);
}

/** Cuts every link, and checks that the brokers reconnect without waiting for the kernel to retransmit. */
async function cutAll({ brokers, members, note, writable, alarm }: FaultContext): Promise<void> {
  const cuts = members.flatMap((nodeId) => cutsOf("mute", members, [nodeId]));
  await Promise.all(cuts.map(([from, to]) => brokers.network.cut(from, to)));
  note("all isolated");
  await delay(longCutMs);
  await brokers.network.heal();
  const healedMs = performance.now();
  await brokers.leader();
  const electionMs = Math.round(performance.now() - healedMs);
  if (electionMs > electionMsMax) alarm(`there was no leader for ${electionMs} ms after the partition`);
  await writable("the network being whole");
  await brokers.settled(members);
}

async function cutOff(context: FaultContext, shape: PartitionShape, nodeId = anyOf(context)): Promise<void> {
  const { brokers, members, note, writable } = context;
  for (const [from, to] of cutsOf(shape, members, [nodeId])) await brokers.network.cut(from, to);
  note(shape);
  try {
    await Promise.all([writable("one that is cut off"), delay(cutMs)]);
  } finally {
    await brokers.network.heal();
  }
  await writable("the network being whole");
  await brokers.settled(members);
}

/**
 * Starts brokers one after another.
 *
 * @param majorityAt - how many of them must start before the cluster has a majority
 */
async function startedInOrder(
  { brokers, members, writable }: FaultContext,
  nodeIds: readonly string[],
  majorityAt: number,
): Promise<void> {
  for (const nodeId of nodeIds.slice(0, majorityAt)) await brokers.restart(nodeId);
  await writable("a majority being back");
  for (const nodeId of nodeIds.slice(majorityAt)) await brokers.restart(nodeId);
  await brokers.settled(members);
}

/** Deletes a broker's data, and brings the broker back with an empty disk. */
async function diskReplaced(context: FaultContext, nodeId: string): Promise<void> {
  const { brokers, members, note, writable } = context;
  await brokers.end(nodeId);
  await brokers.loseDisk(nodeId);
  note("lost disk");
  await writable(`the loss of a disk of ${nodeId}`);
  await refused(context, nodeId, 73);
  await offRing(context, nodeId);
  await brokers.restart(nodeId);
  await brokers.settled(members);
}

/** Takes a dead broker off the ring, so that the others recreate its copies, as `monctl cluster replace` does. */
async function offRing({ brokers, note }: FaultContext, nodeId: string): Promise<void> {
  const { admin } = brokers.running.get(brokers.ids[0]!)!;
  const hasLeft = async (): Promise<boolean> => {
    // The request is refused until the broker is marked as down.
    await admin.remove({ nodeId, mayReturn: true }).catch(() => {});
    await delay(500);
    const { members } = await admin.listMembers({});
    return members.some(({ facts, state }) => facts?.nodeId === nodeId && state === MemberState.LEFT);
  };
  await until(`${nodeId} to be replaced`, hasLeft, 120_000);
  note("replacement");
}

/** Removes a dead broker from the cluster, and waits until the others have taken over its data. */
async function removed({ brokers, note }: FaultContext, nodeId: string): Promise<void> {
  const { admin } = brokers.running.get(brokers.ids[0]!)!;
  const isForgotten = async (): Promise<boolean> => {
    // The request is refused until the broker is marked as down. The member disappears once its data has been copied.
    await admin.remove({ nodeId }).catch(() => {});
    await delay(500);
    const { members } = await admin.listMembers({});
    return members.every(({ facts }) => facts?.nodeId !== nodeId);
  };
  await until(`${nodeId} to be removed`, isForgotten, 120_000);
  note("removal");
}

/**
 * Starts a broker that the cluster must refuse.
 *
 * @param code - the expected exit code
 */
async function refused({ brokers, alarm }: FaultContext, nodeId: string, code: number): Promise<void> {
  const ending = await brokers.refused(nodeId);
  if (!ending.startsWith(`${nodeId} ended with ${code}`))
    alarm(`${nodeId} did not end with ${code}: ${ending}`);
}

/**
 * Adds brokers to the cluster concurrently.
 *
 * @param wanted - the members afterwards
 */
async function joined(
  { brokers, note }: FaultContext,
  joining: readonly string[],
  wanted: readonly string[],
): Promise<void> {
  await Promise.all(joining.map((nodeId) => brokers.add(nodeId)));
  await brokers.settled(wanted);
  for (const _ of joining) note("join");
}

/**
 * Makes brokers leave the cluster, and stops them.
 *
 * @param remaining - the members afterwards
 */
async function left(
  { brokers, members, note }: FaultContext,
  leaving: readonly string[],
  remaining: readonly string[],
): Promise<void> {
  for (const nodeId of leaving) {
    await brokers.running.get(members[0]!)!.admin.leave({ nodeId });
    note("leave");
  }
  await brokers.settled(remaining);
  for (const nodeId of leaving) await brokers.end(nodeId, "SIGTERM");
}

async function killedWhileMoving(context: FaultContext, whom: () => Promise<string>): Promise<void> {
  const { brokers, joiners, members, note, random, writable } = context;
  const [joiner] = joiners;
  await brokers.add(joiner);
  await brokers.changing();
  await delay(random() * 2_000);
  const nodeId = await whom();
  await brokers.end(nodeId);
  note("kill");
  await writable(`the death of ${nodeId}`);
  await delay(shortlyAwayMs);
  await brokers.restart(nodeId);
  await brokers.settled([...members, joiner]);
  note("join");
  await left(context, [joiner], members);
}
