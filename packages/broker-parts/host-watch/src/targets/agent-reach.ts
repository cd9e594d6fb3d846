import { TargetReach } from "@mon/proto";

/** What an agent has reported about its connections to its targets. */
export interface AgentReach {
  /** As in the heartbeat. */
  readonly bytes: Uint8Array;
  /** The targets whose state is specified. */
  readonly byTarget: ReadonlyMap<string, TargetReach>;
  /** The targets that other agents reach, but this one does not. The object is replaced only if its content changes. */
  readonly cutOff: ReadonlySet<string>;
}

/** Decodes `GroupHeartbeat.reach`. @param previous - the agent's last state for the same list of targets */
export function reachFrom(
  bytes: Uint8Array,
  targets: ReadonlySet<string>,
  previous: AgentReach | undefined,
): AgentReach {
  const known = bytes.subarray(0, targets.size);
  if (previous !== undefined && Buffer.compare(previous.bytes, known) === 0) return previous;
  const byTarget = new Map<string, TargetReach>();
  let index = 0;
  for (const target of targets) {
    // A number that this release does not know equals none of the states.
    const state = known[index++] as TargetReach | undefined;
    if (state) byTarget.set(target, state);
  }
  const cutOff = [...byTarget.keys()].filter((target) => byTarget.get(target) === TargetReach.CUT_OFF);
  const isSame = previous?.cutOff.size === cutOff.length && cutOff.every((id) => previous.cutOff.has(id));
  // The copy keeps the rest of the message from staying in memory.
  return { bytes: Uint8Array.from(known), byTarget, cutOff: isSame ? previous.cutOff : new Set(cutOff) };
}
