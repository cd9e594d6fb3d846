import { HostState } from "@mon/proto";
import type { FleetAnswer } from "../api/broker.ts";
import { HOST_STATES } from "./host-state.ts";

/** All hosts that the broker knows of, in numbers. */
export interface Fleet {
  readonly total: number;
  /** Of all, how many are in each state; states without a host are left out. */
  readonly byState: ReadonlyMap<HostState, number>;
  /** How many are in maintenance. */
  readonly maintained: number;
  /** Those that need a look, the worst first; without those in maintenance. */
  readonly troubles: readonly HostTrouble[];
  /** Why no host is called down now; empty when all is well. */
  readonly alarm: string;
}

/** Hosts that need a look for the same reason. */
export interface HostTrouble {
  /** The state that they are in, as a word. */
  readonly state: string;
  readonly count: number;
  /** Some of them by id. */
  readonly names: readonly string[];
  /** Whether all of those named are down because their reports stopped, which the broker tells as a finding. */
  readonly isSilence: boolean;
}

/** The reason that the broker gives for the state of a host whose reports stopped. */
const SILENT_REASON = "its reports stopped";

const TROUBLES = [HostState.DOWN, HostState.SUSPECT, HostState.DEGRADED];

/** Sums up the broker's answers on hosts. */
export function fleetFrom({ expected, maintained }: FleetAnswer): Fleet {
  const byState = new Map<HostState, number>();
  for (const { state, hosts } of [...expected.byState, ...maintained.byState])
    byState.set(state, (byState.get(state) ?? 0) + Number(hosts));
  const troubles = TROUBLES.flatMap((state) => {
    const count = Number(expected.byState.find((each) => each.state === state)?.hosts ?? 0);
    const hosts = expected.hosts.filter((host) => host.state === state);
    const names = hosts.map((host) => host.key);
    const isSilence = hosts.every(({ lastTransition }) => lastTransition?.reason === SILENT_REASON);
    return count === 0 ? [] : { state: HOST_STATES.get(state)!.word, count, names, isSilence };
  });
  return {
    total: Number(expected.total + maintained.total),
    byState,
    troubles,
    maintained: Number(maintained.total),
    alarm: expected.alarm,
  };
}
