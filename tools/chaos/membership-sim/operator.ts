import assert from "node:assert/strict";
import { Code, ConnectError } from "@connectrpc/connect";
import { MemberState } from "@mon/proto";
import { isVoter } from "@mon/raft/internal";
import { type RemovalDeps, runRemoval } from "../../../apps/monctl/src/removal.ts";
import { scaledMembers } from "../../../packages/broker-parts/cluster-node/src/scaling/scaled-members.ts";
import type { SimBroker } from "./broker.ts";
import type { World } from "./world.ts";

/** The ways to take a broker out of the cluster. */
export const departures = ["replace", "remove", "leave", "scale in"] as const;
export type Departure = (typeof departures)[number];

/** Follows the procedures of the manual, and does what the commands say. The commands are the real ones of monctl. */
export class Operator {
  readonly #world: World;
  /** Brokers on their way out, which commands are not sent to. */
  readonly #departing = new Set<string>();
  #brokerCount = 0;
  #departureCount = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Adds a broker with a new id. */
  join(): void {
    this.#world.start(`n${++this.#brokerCount}`);
  }

  /** Runs `monctl raft transfer`, which may be refused. */
  async transfer(nodeId: string): Promise<void> {
    await this.#world.call(this.#brokerToAsk().admin.transferLeadership({ nodeId })).catch(() => {});
  }

  /** Runs `monctl cluster leave` without waiting for its end. The departure lasts until {@link depart} completes it. */
  async askToLeave(nodeId: string): Promise<void> {
    const world = this.#world;
    this.#departureCount++;
    this.#departing.add(nodeId);
    if (world.leader !== undefined) await world.call(world.leader.admin.leave({ nodeId })).catch(() => {});
  }

  /**
   * Takes a broker out, and destroys its disk as soon as the commands allow it. A replaced one starts with an empty disk.
   *
   * @param disk - the incarnation of the disk that goes
   */
  async depart(nodeId: string, departure: Departure, disk: string): Promise<void> {
    const world = this.#world;
    const voters = world.leader?.raftStatus()?.conf.voters.length ?? 0;
    const isFirst = this.#departing.size === 0;
    const number = ++this.#departureCount;
    this.#departing.add(nodeId);
    while (!(await this.#attempt(nodeId, departure, disk))) await world.pause(2_000);
    world.trace(`${departure} ${nodeId} is done`);
    if (!this.#hasNewDisk(nodeId, disk)) {
      const isOnlyOne = isFirst && number === this.#departureCount;
      this.#assertDispensable(nodeId, departure === "replace" && isOnlyOne && voters >= 3 ? 2 : 1);
      world.stop(nodeId, true);
      world.disks.delete(nodeId);
    }
    if (departure === "replace" && !world.running.has(nodeId)) {
      await world.pause(world.random.pick([0, 0, 20_000]));
      world.start(nodeId);
    }
    this.#departing.delete(nodeId);
  }

  /** @returns whether the disk may be destroyed; if not, the command is run again */
  async #attempt(nodeId: string, departure: Departure, disk: string): Promise<boolean> {
    const world = this.#world;
    if (this.#hasNewDisk(nodeId, disk)) return true;
    try {
      const asked = this.#brokerToAsk();
      if (departure === "leave") return await this.#leave(asked, nodeId);
      if (departure === "scale in") return await this.#scaleIn(nodeId);
      await runRemoval(
        nodeId,
        { wait: true, yes: true, mayReturn: departure === "replace" },
        this.#depsOf(asked),
      );
      return true;
    } catch (error) {
      if (error instanceof TypeError) throw error;
      world.trace(`${departure} ${nodeId} failed: ${error}`);
      const isGrowing = [...world.running.keys()].some((id) => !this.#departing.has(id));
      if (String(error).includes("add another first") && !isGrowing) this.join();
      return false;
    }
  }

  async #leave({ admin }: SimBroker, nodeId: string): Promise<boolean> {
    const { members } = await this.#world.call(admin.listMembers({}));
    const state = members.find(({ facts }) => facts?.nodeId === nodeId)?.state;
    if (state === MemberState.LEFT) return true;
    if (state !== MemberState.LEAVING) await this.#world.call(admin.leave({ nodeId }));
    return false;
  }

  /** The steps of the autoscaler, which runs on the leader. */
  async #scaleIn(nodeId: string): Promise<boolean> {
    const { leader } = this.#world;
    if (leader === undefined) return false;
    const members = scaledMembers(leader.node);
    const { member, isHandingOver } = members.of(nodeId);
    if (member === "left" && !isHandingOver) return true;
    await this.#world.call(members.leave(nodeId, { signal: new AbortController().signal }));
    return false;
  }

  #depsOf(asked: SimBroker): RemovalDeps {
    const world = this.#world;
    const { admin } = asked;
    const over =
      <Request, Response>(method: (request: Request) => Promise<Response>) =>
      async (request: Request): Promise<Response> => {
        // An operator whose broker is gone runs the command again with another.
        if (!asked.isUp) throw new ConnectError(`${asked.nodeId} does not run`, Code.Internal);
        return await world.call(method(request));
      };
    return {
      broker: {
        call: {},
        admin: {
          listMembers: over(admin.listMembers),
          getRing: over(admin.getRing),
          getRaftStatus: over(admin.getRaftStatus),
          leave: over(admin.leave),
          remove: over(admin.remove),
        },
      },
      confirm: async () => true,
      onWait() {},
      onBlocked() {},
      pause: (delayMs) => world.pause(4 * delayMs),
    };
  }

  #brokerToAsk(): SimBroker {
    const { running, random } = this.#world;
    const up = [...running.values()].filter(({ isUp }) => isUp);
    const staying = up.filter(({ nodeId }) => !this.#departing.has(nodeId));
    if (up.length === 0) throw new Error("no broker runs");
    return random.pick(staying.length > 0 ? staying : up);
  }

  /** Whether a broker that was started with an empty disk has joined in the place of the lost one. */
  #hasNewDisk(nodeId: string, before: string): boolean {
    const disk = this.#world.disks.get(nodeId);
    return disk?.hasJoined === true && disk.incarnation !== before;
  }

  #assertDispensable(nodeId: string, votersMin: number): void {
    const { leader, running } = this.#world;
    const conf = leader?.raftStatus()?.conf;
    // A dead broker is kept out at once, and Raft removes it afterwards.
    if (leader === undefined || conf === undefined || !running.has(nodeId)) return;
    assert(
      leader.nodeId !== nodeId && !isVoter(conf, nodeId),
      `${nodeId} still votes when it may be stopped`,
    );
    assert(conf.voters.length >= votersMin, `only ${conf.voters} votes while ${nodeId} is replaced`);
  }
}
