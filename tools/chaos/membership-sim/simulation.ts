import { voterCount } from "@mon/cluster";
import { isJoint } from "@mon/raft/internal";
import { Placement } from "@mon/replication";
import type { SimBroker } from "./broker.ts";
import { blockStartMs } from "./copies.ts";
import { type Departure, departures, Operator } from "./operator.ts";
import { World } from "./world.ts";

const hostIds = Array.from({ length: 24 }, (_, index) => `host-${index}`);
const brokersMax = 7;
const actionCount = 8;
/** How long the cluster may take to become healthy, in milliseconds. A silent voter is replaced only after five minutes. */
const settleMsMax = 1_200_000;

/**
 * Runs a random sequence of membership changes and failures, which overlap, in a cluster of 2 to 7 brokers. Unannounced losses stay
 * below the number of copies and leave a majority of the voters. One seed always gives the same run.
 *
 * @returns the actions that were done, each with the role of its broker
 * @throws {Error} with the events of the run, unless the cluster ends with a leader, all its voters and all its copies
 */
export async function simulateMembership(seed: number): Promise<string[]> {
  const world = new World(seed);
  const scenario = new Scenario(world);
  let isOver = false;
  void scenario
    .run()
    .catch(world.fail)
    .finally(() => {
      isOver = true;
    });
  await world.loop.run(Number.POSITIVE_INFINITY, () => !isOver && world.failure === undefined);
  if (world.failure === undefined) return scenario.actions;
  const { scope, copies, replaceAfterMs, events, failure } = world;
  const setting = `seed ${seed}: ${scope} stores, ${copies} copies, replaceAfterMs ${replaceAfterMs}`;
  throw new Error([`${failure}`, setting, ...events.slice(0, 600)].join("\n"), { cause: failure });
}

class Scenario {
  readonly actions: string[] = [];
  readonly #world: World;
  readonly #operator: Operator;
  /** Brokers with a procedure under way, and those of them that failed without an announcement. */
  readonly #busy = new Set<string>();
  readonly #lost = new Set<string>();

  constructor(world: World) {
    this.#world = world;
    this.#operator = new Operator(world);
  }

  async run(): Promise<void> {
    const world = this.#world;
    const { random } = world;
    for (let count = 2 + random.below(brokersMax - 1); count > 0; count--) this.#operator.join();
    await this.#settle();
    const placement = new Placement(world.leader!.state.ring);
    for (const hostId of hostIds)
      for (const owner of placement.owners(hostId, blockStartMs)) world.disks.get(owner)!.hosts.add(hostId);
    for (let count = 0; count < actionCount; count++) {
      await this.#act();
      await world.pause(random.below(random.pick([1_000, 8_000, 40_000])));
    }
    await this.#settle();
    if (world.scope === "shared") return;
    const after = new Placement(world.leader!.state.ring);
    for (const hostId of hostIds) {
      const lacking = after
        .owners(hostId, blockStartMs)
        .find((owner) => !world.disks.get(owner)!.hosts.has(hostId));
      if (lacking !== undefined) throw new Error(`${lacking} lacks its copy of ${hostId}`);
    }
  }

  async #act(): Promise<void> {
    const world = this.#world;
    const { random, leader } = world;
    if (leader === undefined) return;
    const action = random.pick([
      ...departures,
      "replace",
      "remove",
      "join",
      "join",
      "transfer",
      "restart",
      "crash",
      "wipe",
    ] as const);
    if (action === "join") {
      if (world.disks.size >= brokersMax) return;
      this.actions.push("join");
      return this.#operator.join();
    }
    const free = [...world.running.values()].filter(
      ({ nodeId, isUp, disk }) =>
        isUp && !this.#busy.has(nodeId) && leader.state.members.get(nodeId)?.incarnation === disk.incarnation,
    );
    if (free.length < 2) return;
    const { voters } = leader.raftStatus()!.conf;
    const roleOf = ({ nodeId }: SimBroker): string =>
      nodeId === leader.nodeId ? "leader" : voters.includes(nodeId) ? "follower" : "learner";
    const [role, brokers] = random.pick([...Map.groupBy(free, roleOf)]);
    const { nodeId } = random.pick(brokers);
    const isTemporary = action === "restart" || action === "crash";
    const isDead = isTemporary || action === "wipe" || (action !== "transfer" && random.chance(0.35));
    if (isDead && !this.#mayLose(leader, nodeId, isTemporary)) return;
    const name = `${action} ${isDead && !isTemporary && action !== "wipe" ? "dead " : ""}${role}`;
    this.actions.push(name);
    world.trace(`== ${name} ${nodeId}`);
    if (action === "transfer") return await this.#operator.transfer(nodeId);
    if (isDead) this.#lost.add(nodeId);
    this.#track(nodeId, this.#carryOut(nodeId, action, isDead));
  }

  #track(nodeId: string, procedure: Promise<void>): void {
    this.#busy.add(nodeId);
    void procedure.then(() => {
      this.#busy.delete(nodeId);
      this.#lost.delete(nodeId);
    }, this.#world.fail);
  }

  /** Does what the status says about a member that is down: replaces it if it was refused with a new disk, or else removes it. */
  #followStatus(): void {
    const { disks, running, leader } = this.#world;
    for (const { nodeId, state, incarnation } of leader?.state.members.values() ?? []) {
      if (state === "left" || running.has(nodeId) || this.#busy.has(nodeId)) continue;
      this.#track(
        nodeId,
        this.#operator.depart(nodeId, disks.has(nodeId) ? "replace" : "remove", incarnation),
      );
    }
  }

  async #carryOut(
    nodeId: string,
    action: Departure | "restart" | "crash" | "wipe",
    isDead: boolean,
  ): Promise<void> {
    const world = this.#world;
    const { random } = world;
    const { incarnation } = world.disks.get(nodeId)!;
    if (isDead) world.stop(nodeId, action === "restart");
    if (action === "restart" || action === "crash") {
      await world.pause(random.below(action === "restart" ? 5_000 : 100_000));
      world.start(nodeId);
      return await world.pause(10_000);
    }
    if (action === "wipe") {
      world.disks.delete(nodeId);
      // Its supervisor starts it again before the operator notices.
      await world.pause(random.below(20_000));
      world.start(nodeId);
    }
    if (isDead) await world.pause(random.below(20_000));
    const departure = action === "wipe" ? "replace" : action;
    // A dead broker cannot finish a leave; the status and the commands advise to remove it.
    if (isDead && (departure === "leave" || departure === "scale in")) {
      await this.#operator.askToLeave(nodeId);
      await world.pause(random.below(20_000));
      return await this.#operator.depart(nodeId, "remove", incarnation);
    }
    await this.#operator.depart(nodeId, departure, incarnation);
  }

  /** Whether one more unannounced loss stays within what the cluster promises to survive. */
  #mayLose(leader: SimBroker, nodeId: string, isTemporary: boolean): boolean {
    const { scope, ring, members } = leader.state;
    const lost = new Set([...this.#lost, nodeId]);
    if (scope === "local" && lost.size >= ring.parameters.replicationFactor) return false;
    if (isTemporary) return true;
    const { conf, committedConf } = leader.raftStatus()!;
    const keepsMajority = (voters: readonly string[]): boolean =>
      voters.length === 0 || voters.filter((id) => !lost.has(id)).length > voters.length / 2;
    // Votes that are about to move: a cluster of one or two that stay cannot lose a voter.
    const staying = [...members.values()].filter(({ state }) => state !== "left" && state !== "leaving");
    const isShrinking = conf.voters.some((id) => !staying.some((member) => member.nodeId === id));
    if (isShrinking && lost.size > (voterCount(staying.length, 5) - 1) / 2) return false;
    return [conf, committedConf].every(
      (each) => keepsMajority(each.voters) && keepsMajority(each.votersOutgoing),
    );
  }

  async #settle(): Promise<void> {
    const world = this.#world;
    const deadlineMs = world.loop.now + settleMsMax;
    for (let problem = this.#problem(); problem !== undefined; problem = this.#problem()) {
      if (world.loop.now > deadlineMs) {
        const { state } = world.leader ?? {};
        const view = [
          world.leader?.raftStatus()?.conf,
          state?.change,
          state?.wishes,
          state?.past.map((old) => old.uncleared),
        ];
        throw new Error(`the cluster does not settle: ${problem}\n${JSON.stringify(view)}`);
      }
      this.#followStatus();
      await world.pause(2_000);
    }
  }

  /** Why the cluster is not healthy; undefined when it is. */
  #problem(): string | undefined {
    const { leader, disks, running } = this.#world;
    if (leader === undefined) return "there is no leader";
    if (this.#busy.size > 0) return `the procedures for ${[...this.#busy]} have not ended`;
    const { members, ring, change, wishes, past } = leader.state;
    const ids = [...disks.keys()].sort();
    const inactive = ids.find((id) => !running.has(id) || members.get(id)?.state !== "active");
    if (inactive !== undefined) return `${inactive} is ${members.get(inactive)?.state ?? "no member"}`;
    if (change !== undefined || wishes.length > 0 || past.length > 0) return "the ring is changing";
    if (ring.members.map(({ id }) => id).join() !== ids.join()) return "the ring has other members";
    const { conf, progress, committed } = leader.raftStatus()!;
    if (isJoint(conf) || [...conf.voters, ...conf.learners].sort().join() !== ids.join())
      return "Raft has other members";
    // Two voters remain of three until the third broker is removed.
    const wanted = [voterCount(ids.length, 5), ...(ids.length === 2 && members.size > 2 ? [2] : [])];
    if (!wanted.includes(conf.voters.length)) return `${conf.voters.length} of ${ids.length} brokers vote`;
    const behind = progress.find(({ id, match }) => id !== leader.nodeId && match < committed);
    return behind === undefined ? undefined : `${behind.id} lacks entries of the log`;
  }
}
