import { describe, expect, it } from "vitest";
import type { PartitionShape } from "../../src/testing/fault.ts";
import { calmWeather } from "../../src/testing/sim-network.ts";
import { RegisterWorkload } from "../../src/testing/workload.ts";
import { type Fault, type SimulationResult, simulate, type WorkloadCall } from "../../src/testing.ts";

/** The start and duration of the partition, each several election timeouts. */
const cut = { atMs: 4000, forMs: 6000 };
/** How long the cluster may be without a leader. After that, clients must be served again despite the partition. */
const missedMs = 3000;
const seeds = [1, 2, 3];

/** The register workload, which also counts the calls that were served during the partition. */
class ObservedWorkload extends RegisterWorkload {
  served = 0;

  override judge(calls: readonly WorkloadCall[]): string | undefined {
    this.served = calls.filter(
      ({ calledAt, returnedAt }) =>
        calledAt > cut.atMs + missedMs && returnedAt < cut.atMs + cut.forMs && returnedAt > calledAt,
    ).length;
    return super.judge(calls);
  }
}

interface CutOptions {
  readonly seed: number;
  /** The node ids, in the order that the partition shape is applied to. */
  readonly ids: readonly string[];
  readonly shape: PartitionShape;
  /** Whether the leader is moved to the front. */
  readonly aimed?: boolean;
  readonly preVote?: boolean;
}

/** A run in which nothing else goes wrong. */
async function runWithCut({ seed, ids, shape, aimed = false, preVote = true }: CutOptions): Promise<{
  readonly counts: SimulationResult["counts"];
  readonly served: number;
}> {
  const workload = new ObservedWorkload();
  const fault: Fault = { kind: "partition", ...cut, shape, nodes: ids, apart: 1, aimed };
  const { counts, violation, virtualMs } = await simulate({
    seed,
    steps: 2000 * ids.length,
    nodes: ids.length,
    workload,
    faults: [fault],
    profile: {
      voters: ids.length,
      learners: 0,
      clients: 4,
      thinkMsMean: 300,
      queryRate: 0.3,
      weather: calmWeather,
      diskLatencyMsMean: 1,
      options: {
        tickMs: 100,
        heartbeatMs: 100,
        electionTimeoutMs: 1000,
        proposalTimeoutMs: 1000,
        readTimeoutMs: 1000,
        preVote,
      },
    },
  });
  expect(violation).toBeUndefined();
  expect(virtualMs, "time that a run takes").toBeGreaterThan(cut.atMs + cut.forMs + missedMs);
  return { counts, served: workload.served };
}

function idsOf(nodes: number): string[] {
  return Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
}

/** Returns all rotations of the ids, so that each comes first once. */
function rotations(ids: readonly string[]): string[][] {
  return ids.map((_, at) => [...ids.slice(at), ...ids.slice(0, at)]);
}

/** Returns the number of elections for each choice of the partitioned node, sorted. */
async function electionsByNode(options: Omit<CutOptions, "ids">, nodes: number): Promise<number[]> {
  const counts: number[] = [];
  for (const ids of rotations(idsOf(nodes))) {
    counts.push((await runWithCut({ ...options, ids })).counts.elections);
  }
  return counts.sort((a, b) => a - b);
}

describe("in a simulated cluster", () => {
  // One of the nodes is the leader. Isolating it causes an election, which shows that the partition has an effect.
  it.each([3, 5])(
    "a node cut off and back does not depose the leader: %i voters (thesis §9.6)",
    async (nodes) => {
      for (const seed of seeds) {
        const expected = [...new Array<number>(nodes - 1).fill(1), 2];
        expect(await electionsByNode({ seed, shape: "isolate" }, nodes)).toEqual(expected);
      }
    },
  );

  it("a node cut off and back deposes the leader, once, where there are no pre-votes (§6) (R30)", async () => {
    for (const seed of seeds) {
      // An isolated leader is replaced, and on its return deposes its successor.
      expect(await electionsByNode({ seed, shape: "isolate", preVote: false }, 3)).toEqual([2, 2, 3]);
    }
  });

  it("a follower that can only send, or only receive, does not depose the leader", async () => {
    for (const seed of seeds) {
      expect(await electionsByNode({ seed, shape: "oneWayIn" }, 3)).toEqual([1, 1, 2]);
      expect(await electionsByNode({ seed, shape: "oneWayOut" }, 3)).toEqual([1, 1, 2]);
    }
  });

  it("two voters that do not hear each other agree on the leader that a third hears", async () => {
    for (const seed of seeds) {
      expect(await electionsByNode({ seed, shape: "bridge" }, 3)).toEqual([1, 1, 1]);
    }
  });

  it.each([
    ["can send and not receive", "oneWayIn"],
    ["hears everybody and is not heard", "oneWayOut"],
    ["is cut off", "isolate"],
  ] as const)(
    "a leader that %s gives way, once, to one that serves while the cut lasts",
    async (_, shape) => {
      for (const seed of seeds) {
        const { counts, served } = await runWithCut({ seed, ids: idsOf(3), shape, aimed: true });
        expect(counts.elections).toBe(2);
        expect(served).toBeGreaterThan(5);
      }
    },
  );
});
