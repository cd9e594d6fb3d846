import { setTimeout as delay } from "node:timers/promises";
import type { DiskFault } from "../../harness/faulty-disk.ts";
import { sampleCalls } from "./call-sampler.ts";
import type { FaultContext, Scenario } from "./fault-context.ts";
import { throttle } from "./throttle.ts";

/** A fault under which a broker keeps running. */
interface PartialFault extends Omit<Scenario, "run"> {
  /** How long the cluster may take to work around it. */
  readonly graceMs: number;
  /** @returns a function that ends the fault */
  readonly begin: (context: FaultContext, nodeId: string) => Promise<() => Promise<void>>;
}

/** A starved process runs for 5 % of each period. */
const starved = { runMs: 20, restMs: 380 } as const;
const deadGraceMs = 15_000;
const sampleMs = 20_000;
/** A broker's first query loads the engine, which only the first of the two measurements would pay for. */
const warmUpMs = 3_000;

const faults = {
  "disk-hung": diskFault("hung"),
  "disk-slow": diskFault("slow"),
  "disk-failing": diskFault("failing"),
  starved: { graceMs: 30_000, begin: starve },
  "packet-loss": {
    graceMs: 30_000,
    needsProxies: true,
    async begin({ brokers, random }, nodeId) {
      brokers.network.losePackets(nodeId, () => random() < 0.3);
      return () => brokers.network.heal();
    },
  },
  "one-way": {
    graceMs: 15_000,
    needsProxies: true,
    async begin({ brokers, members, random }, nodeId) {
      const isInbound = random() < 0.5;
      for (const other of members.filter((id) => id !== nodeId))
        await (isInbound ? brokers.network.block(other, nodeId) : brokers.network.block(nodeId, other));
      return () => brokers.network.heal();
    },
  },
} as const satisfies Readonly<Record<string, PartialFault>>;

const roles = ["follower", "leader"] as const;
type Role = (typeof roles)[number];

/** One scenario for each fault and role, such as `impaired-leader-disk-hung`. */
export const impairedScenarios = Object.fromEntries(
  Object.entries(faults).flatMap(([name, fault]) =>
    roles.map((role): [string, Scenario] => [
      `impaired-${role}-${name}`,
      { ...fault, run: (context) => compareWithDead(context, name, fault, role) },
    ]),
  ),
) as Readonly<Record<`impaired-${Role}-${keyof typeof faults}`, Scenario>>;

/** After the grace period no call through a healthy broker may fail, and the p99 is at most twice that with the broker dead, plus 250 ms. */
async function compareWithDead(
  context: FaultContext,
  name: string,
  fault: PartialFault,
  role: Role,
): Promise<void> {
  const { brokers, members, ledger, note, alarm, log } = context;
  const leader = await brokers.leader();
  const nodeId = role === "leader" ? leader : members.find((id) => id !== leader)!;
  const healthy = members.filter((id) => id !== nodeId).map((id) => brokers.running.get(id)!);
  const measureAfter = async (ms: number): ReturnType<typeof sampleCalls> => {
    await delay(ms);
    return await sampleCalls(healthy, ledger, sampleMs);
  };

  await sampleCalls(healthy, ledger, warmUpMs);
  const end = await fault.begin(context, nodeId);
  note(name);
  const impaired = await measureAfter(fault.graceMs);
  try {
    if (await brokers.running.get(nodeId)!.isReady()) alarm(`${nodeId} is still ready`);
    for (const broker of healthy) if (!(await broker.isReady())) alarm(`${broker.nodeId} is not ready`);
    if ((await healthy[0]!.admin.getRaftStatus({})).leaderId === nodeId) alarm(`${nodeId} is the leader`);
  } finally {
    await end();
  }
  await brokers.settled(members);

  await brokers.end(nodeId);
  const dead = await measureAfter(deadGraceMs);
  await brokers.restart(nodeId);
  await brokers.settled(members);
  for (const kind of ["writes", "queries"] as const) {
    const { failures, p99Ms } = impaired[kind];
    if (failures.length > 0) alarm(`${failures.length} ${kind} failed, the first through ${failures[0]}`);
    const report = p99Ms > 2 * dead[kind].p99Ms + 250 ? alarm : log;
    report(`the p99 of ${kind} was ${p99Ms} ms, and ${dead[kind].p99Ms} ms with ${nodeId} dead`);
  }
}

function diskFault(fault: DiskFault): PartialFault {
  return {
    graceMs: 15_000,
    movesData: true,
    needsFaultyDisks: true,
    async begin({ brokers }, nodeId) {
      await brokers.faultyDisks.impair(nodeId, fault);
      return () => brokers.faultyDisks.repair(nodeId);
    },
  };
}

async function starve({ brokers }: FaultContext, nodeId: string): Promise<() => Promise<void>> {
  return throttle([brokers.running.get(nodeId)!], starved);
}
