import { defaultFailureDetectorOptions } from "@mon/cluster";
import { mayBeIncomplete } from "./completeness.ts";
import type { Rings } from "./rings.ts";
import type { Topology } from "./topology.ts";

/** What a broker knows about the other members. */
interface Observer {
  readonly nodeId: string;
  /** How long ago a member answered; undefined for one that gets no heartbeats. */
  silentMsOf(nodeId: string): number | undefined;
}

const { heartbeatMs, missedMax } = defaultFailureDetectorOptions;

/** Returns the holders that do not answer, if they may have the only copies of acknowledged samples. Otherwise it returns none. */
export function missedHolders(
  { rings, topology }: { readonly rings: Rings; readonly topology: Topology },
  observer: Observer,
): string[] {
  const isAbsent = (id: string): boolean => {
    const silentMs = observer.silentMsOf(id);
    if (silentMs !== undefined) return silentMs > heartbeatMs * missedMax;
    // A member that has handed over all its data gets no heartbeats, and is not missed.
    const member = rings.members.get(id);
    return member?.state !== "left" || member.isEvicted === true;
  };
  const holders = topology.allHolders();
  const absent = holders.nodeIds.filter((id) => id !== observer.nodeId && isAbsent(id));
  return mayBeIncomplete(holders, absent) ? absent.sort() : [];
}
