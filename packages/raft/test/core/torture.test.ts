import { expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { isMember } from "../../src/conf-state.ts";
import { type Entry, type Message, type NodeId, RaftError } from "../../src/index.ts";
import { Cluster, seeded, type TestNode, text } from "./cluster.ts";

/** What must hold in every run, checked as it goes. */
class Referee {
  readonly #leaders = new Map<number, NodeId>();
  readonly #committed = new Map<number, string>();

  /** Election safety (§5.2). */
  sawLeader(node: TestNode): void {
    const { term, id, role } = node.status;
    if (role === "leader") {
      expect(this.#leaders.get(term) ?? id, `leader of term ${term}`).toBe(id);
      this.#leaders.set(term, id);
    }
  }

  /** State machine safety (§5.4.3). */
  sawApplied(entries: readonly Entry[]): void {
    for (const { index, term, type, data } of entries) {
      const seen = `${term} ${type} ${text(data)}`;
      expect(this.#committed.get(index) ?? seen, `entry ${index}`).toBe(seen);
      this.#committed.set(index, seen);
    }
  }

  /** Checks that the state which a message acknowledges is durable (R29). */
  sawMessage(message: Message, { disk }: TestNode): void {
    const hardState = disk.hardState ?? { term: 0, votedFor: undefined, commit: 0 };
    if (message.type !== "preVote" && message.type !== "preVoteResponse") {
      expect(hardState.term).toBeGreaterThanOrEqual(message.term);
    }
    if (message.term !== hardState.term) {
      return;
    }
    if (message.type === "voteResponse" && message.granted) {
      expect(hardState.votedFor).toBe(message.to);
    }
    if (message.type === "vote") {
      expect(hardState.votedFor).toBe(message.from);
    }
    if (message.type === "appendResponse" && message.hint === undefined) {
      expect(disk.lastIndex).toBeGreaterThanOrEqual(message.index);
    }
  }
}

/** Runs random events, then stops the faults and requires the cluster to converge. */
function run(seed: number, steps: number): string {
  const random = seeded(seed);
  const below = (n: number) => Math.floor(random.next() * n);
  const pick = <T>(items: readonly T[]): T => items[below(items.length)]!;
  const ids = ["a", "b", "c", "d", "e"];
  const voters = ids.slice(0, 1 + below(5));
  const cluster = new Cluster(voters, {
    random,
    electionTicks: 4,
    // Without pre-vote or the quorum check, removed servers disrupt the cluster forever, so one of the two is always on.
    preVote: seed % 3 !== 0,
    checkQuorum: seed % 3 === 0 || seed % 5 !== 0,
    maxMessageBytes: 120,
    maxInflightMessages: 1 + below(4),
    maxCachedBytes: pick([0, 200, 1 << 20]),
    maxApplyBytes: 100,
    trailingEntries: below(6),
  });
  for (const id of ids.filter((id) => !voters.includes(id))) {
    cluster.addNode(id);
  }
  const referee = new Referee();
  for (const node of cluster.nodes.values()) {
    node.onReady = ({ apply, messages }) => {
      referee.sawApplied(apply?.entries ?? []);
      for (const message of messages) {
        referee.sawMessage(message, node);
      }
      referee.sawLeader(node);
    };
  }
  const loss = random.next() * 0.3;
  const attempt = (work: () => void) => {
    try {
      work();
    } catch (error) {
      if (!(error instanceof RaftError) || error.code === "RAFT_INVARIANT") {
        throw error;
      }
    }
  };
  let command = 0;
  for (let step = 0; step < steps; step++) {
    const node = cluster.get(pick(ids));
    switch (below(28)) {
      case 0:
      case 1:
      case 2:
      case 3:
      case 4:
      case 5:
        node.raw.tick();
        break;
      case 6:
      case 7:
        attempt(() => cluster.propose(node.id, `command ${command++}`));
        break;
      case 8:
        attempt(() => node.raw.readIndex(step));
        break;
      case 9:
        attempt(() => node.raw.transferLeadership(pick(ids)));
        break;
      case 10:
        attempt(() =>
          cluster.change(
            node.id,
            ...ids
              .filter(() => below(3) === 0)
              .map((id): ["addVoter" | "addLearner" | "remove", string] => [
                pick(["addVoter", "addVoter", "addLearner", "remove"] as const),
                id,
              ]),
          ),
        );
        break;
      case 11:
        if (below(4) === 0) {
          cluster.restart(node.id);
        }
        break;
      case 12:
        node.slowDisk = below(2) === 0;
        break;
      case 13:
        node.finishWrite();
        break;
      case 14:
        node.slowFsm = below(3) === 0;
        node.finishApply();
        break;
      case 15:
        if (below(4) === 0) {
          const group = ids.filter(() => below(2) === 0);
          cluster.partition(
            group,
            ids.filter((id) => !group.includes(id)),
          );
        } else {
          cluster.heal();
        }
        break;
      case 16:
        if (node.status.applied > (node.snapshot?.index ?? 0) && node.applying === undefined) {
          node.takeSnapshot();
        }
        break;
      case 17:
        node.raw.reportUnreachable(pick(ids));
        break;
      default: {
        cluster.process();
        const count = below(6);
        for (let i = 0; i < count && cluster.network.length > 0; i++) {
          const at = below(2) === 0 ? 0 : below(cluster.network.length);
          const message = cluster.network[at]!;
          if (below(10) !== 0) {
            cluster.network.splice(at, 1);
          }
          if (random.next() < loss) {
            cluster.lose(message);
          } else {
            attempt(() => cluster.deliverOne(message));
          }
        }
        for (const message of cluster.network.splice(0, Math.max(0, cluster.network.length - 200))) {
          cluster.lose(message);
        }
      }
    }
  }
  cluster.heal();
  for (const node of cluster.nodes.values()) {
    node.slowDisk = false;
    node.slowFsm = false;
    node.finishWrite();
    node.finishApply();
  }
  cluster.settle();
  let waited = 0;
  for (; cluster.leader === undefined || waited < 20; waited++) {
    expect(waited, "ticks until a leader").toBeLessThan(200);
    cluster.tick(1);
  }
  cluster.tick(12);
  const leader = cluster.leader!;
  cluster.propose(leader.id, "last");
  cluster.settle();
  cluster.tick(12);
  expect(leader.commands.at(-1)).toBe("last");
  for (const node of cluster.nodes.values()) {
    if (isMember(leader.status.conf, node.id)) {
      expect(node.commands, node.id).toEqual(leader.commands);
      expect(node.status.conf).toEqual(leader.status.conf);
    }
  }
  return JSON.stringify([...cluster.nodes.values()].map(({ status }) => status));
}

const { SEED } = process.env;
const seeds = SEED === undefined ? Array.from({ length: seededCount(40, 300) }, (_, i) => i) : [Number(SEED)];

it("stays safe whatever the network, the disks and the operators do, and recovers when they let it", () => {
  for (const seed of seeds) {
    try {
      run(seed, 600);
    } catch (error) {
      throw new Error(`seed ${seed}: repeat with SEED=${seed}`, { cause: error });
    }
  }
});

it("repeats a run exactly from its seed", () => {
  expect(run(7, 600)).toBe(run(7, 600));
});
