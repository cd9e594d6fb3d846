import type { HostMonitor } from "@mon/hostmgr/hosts";
import type { GuardAlarm } from "@mon/hostmgr/internal";
import { callPeers, type Peers } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { HostPeerClient } from "./host-cluster.ts";
import { alarmOf } from "./host-message.ts";

/** Dependencies of {@link HostGuards}. */
export interface HostGuardsDeps extends Peers<HostPeerClient> {
  readonly own: Pick<HostMonitor, "alarm" | "force">;
  readonly logger: Logger;
}

/** The result of overriding one broker's doubts. */
export interface ForcedBroker {
  readonly brokerId: string;
  /** The alarm that it ended, if there was one. */
  readonly alarm: GuardAlarm | undefined;
  readonly hostsDown: number;
  /** Why the broker did not respond; empty if it did. */
  readonly problem: string;
}

/** The timeout is short because every listing of hosts waits for the alarms. Late alarms are left out. */
const alarmCall = { timeoutMs: 1_000 } as const;
const forceCall = { timeoutMs: 5_000 } as const;

/** Reads and overrides the doubts of all brokers about their failing hosts. */
export class HostGuards {
  readonly #deps: HostGuardsDeps;

  constructor(deps: HostGuardsDeps) {
    this.#deps = deps;
  }

  /** Set while this broker keeps the hosts of a mass failure suspect. */
  get ownAlarm(): GuardAlarm | undefined {
    return this.#deps.own.alarm;
  }

  /** Returns the active alarms by broker id. Brokers that do not respond within a second are left out. */
  async alarms(): Promise<ReadonlyMap<string, GuardAlarm>> {
    const alarms = new Map<string, GuardAlarm>();
    const note = (brokerId: string, alarm: GuardAlarm | undefined): void => {
      if (alarm !== undefined) alarms.set(brokerId, alarm);
    };
    note(this.#deps.nodeId, this.ownAlarm);
    await callPeers(this.#deps, alarmCall, async (peer, { nodeId, peerId, options }) =>
      note(peerId, alarmOf((await peer.askForAlarm({ nodeId }, options)).alarm)),
    );
    return alarms;
  }

  /** Marks this broker's failing hosts as down now, and for two minutes those that begin to fail. */
  forceOwn(): Omit<ForcedBroker, "problem"> {
    const { nodeId: brokerId, own, logger } = this.#deps;
    const { alarm } = own;
    const hostsDown = own.force();
    logger.warn(
      { hostsDown, wasActive: alarm !== undefined },
      "failing hosts marked as down by an administrator",
    );
    return { brokerId, alarm, hostsDown };
  }

  /** Overrides all brokers' doubts. @returns the results, sorted by broker id */
  async force(): Promise<readonly ForcedBroker[]> {
    const all: ForcedBroker[] = [{ ...this.forceOwn(), problem: "" }];
    const { failures } = await callPeers(this.#deps, forceCall, async (peer, { nodeId, peerId, options }) => {
      const { alarm, hostsDown } = await peer.callDown({ nodeId }, options);
      all.push({ brokerId: peerId, alarm: alarmOf(alarm), hostsDown: Number(hostsDown), problem: "" });
    });
    for (const { peerId, reason } of failures)
      all.push({ brokerId: peerId, alarm: undefined, hostsDown: 0, problem: reason });
    return all.toSorted((a, b) => (a.brokerId < b.brokerId ? -1 : 1));
  }
}
