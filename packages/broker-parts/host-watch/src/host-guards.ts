import { type CallOptions, ConnectError } from "@connectrpc/connect";
import type { GuardAlarm, HostMonitor } from "@mon/hostmgr/hosts";
import type { Logger } from "@mon/runtime";
import type { HostPeerClient } from "./host-cluster.ts";
import { alarmOf } from "./host-message.ts";

/** Dependencies of {@link HostGuards}. */
export interface HostGuardsDeps {
  readonly nodeId: string;
  readonly own: Pick<HostMonitor, "alarm" | "force">;
  /** The other brokers that watch hosts, by id. */
  readonly others: () => readonly string[];
  /** @throws {ConnectError} UNAVAILABLE for one that does not answer */
  readonly peerOf: (nodeId: string) => HostPeerClient;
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
const alarmOptions: CallOptions = { timeoutMs: 1_000 };
const forceOptions: CallOptions = { timeoutMs: 5_000 };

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
    const { nodeId, others, peerOf } = this.#deps;
    const alarms = new Map<string, GuardAlarm>();
    const note = (brokerId: string, alarm: GuardAlarm | undefined): void => {
      if (alarm !== undefined) alarms.set(brokerId, alarm);
    };
    note(nodeId, this.ownAlarm);
    await Promise.allSettled(
      others().map(async (id) => {
        const { alarm } = await peerOf(id).askForAlarm({ nodeId }, alarmOptions);
        note(id, alarmOf(alarm));
      }),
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
    const { nodeId, others, peerOf } = this.#deps;
    const forced = others().map(async (brokerId): Promise<ForcedBroker> => {
      try {
        const { alarm, hostsDown } = await peerOf(brokerId).callDown({ nodeId }, forceOptions);
        return { brokerId, alarm: alarmOf(alarm), hostsDown: Number(hostsDown), problem: "" };
      } catch (error) {
        const problem = ConnectError.from(error).rawMessage;
        return { brokerId, alarm: undefined, hostsDown: 0, problem };
      }
    });
    const all = [{ ...this.forceOwn(), problem: "" }, ...(await Promise.all(forced))];
    return all.toSorted((a, b) => (a.brokerId < b.brokerId ? -1 : 1));
  }
}
