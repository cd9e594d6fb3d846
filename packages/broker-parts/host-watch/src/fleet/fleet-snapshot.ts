import { isDeepStrictEqual } from "node:util";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Host, Outage } from "@mon/hostmgr/hosts";
import type { FleetHostsSchema } from "@mon/proto";
import { hostSources, hostStates, maintenanceMessage } from "../host-message.ts";
import { isUnhealthy } from "./host-episodes.ts";

type FleetHosts = MessageInitShape<typeof FleetHostsSchema>;

/** Dependencies of {@link FleetSnapshot}. */
export interface FleetSnapshotDeps {
  readonly nodeId: string;
  readonly hosts: () => Iterable<Host>;
  readonly outages: () => readonly Outage[];
  readonly now: () => number;
}

/** How long a snapshot is reused, in milliseconds. */
const sharedMs = 1_000;
const textLengthMax = 16_000_000;

/** A cached, columnar snapshot of all hosts, with a version that changes only when the content does. */
export class FleetSnapshot {
  readonly #deps: FleetSnapshotDeps;
  #last: { readonly takenMs: number; readonly version: string; readonly hosts: FleetHosts } | undefined;

  constructor(deps: FleetSnapshotDeps) {
    this.#deps = deps;
  }

  /** Returns the snapshot, which is rebuilt at most once a second, in O(hosts). */
  current(): { readonly version: string; readonly hosts: FleetHosts } {
    const { nodeId, hosts: all, outages, now } = this.#deps;
    const takenMs = now();
    const last = this.#last;
    if (last !== undefined && Math.abs(takenMs - last.takenMs) < sharedMs) return last;
    const hosts = fleetColumns([...all()], outages());
    const isSame = last !== undefined && isDeepStrictEqual(hosts, last.hosts);
    this.#last = { takenMs, hosts, version: isSame ? last.version : `${nodeId}/${takenMs}` };
    return this.#last;
  }
}

/**
 * Converts hosts to columns. Unhealthy hosts come first, so that they remain if the list is truncated at `lengthMax`
 * characters.
 */
function fleetColumns(
  all: readonly Host[],
  outages: readonly Outage[],
  lengthMax: number = textLengthMax,
): FleetHosts {
  const reasons = new Dictionary<string>();
  const labelSets = new Dictionary<Host["labels"]>();
  /** Most hosts share their map of labels with others. */
  const indexes = new Map<Host["labels"], number>();
  const rows: { readonly host: Host; readonly reason: number; readonly labelSet: number }[] = [];
  const isFirst = ({ state }: Host): boolean => isUnhealthy(state);
  let length = 0;
  for (const host of [...all.filter(isFirst), ...all.filter((each) => !isFirst(each))]) {
    if (length + labelSets.length > lengthMax) break;
    length += host.addresses.reduce((sum, address) => sum + address.length, host.key.length);
    const reason = host.transitions.at(-1)?.reason ?? "";
    const labelSet = indexes.get(host.labels) ?? labelSets.indexOf(labelsKey(host.labels), host.labels);
    indexes.set(host.labels, labelSet);
    rows.push({ host, reason: reasons.indexOf(reason, reason), labelSet });
  }
  const hosts = rows.map(({ host }) => host);
  return {
    total: all.length,
    keys: hosts.map(({ key }) => key),
    states: hosts.map(({ state }) => hostStates.valueOf(state)),
    sinceMs: hosts.map(({ sinceMs }) => BigInt(sinceMs)),
    reasonIndexes: rows.map(({ reason }) => reason),
    labelSetIndexes: rows.map(({ labelSet }) => labelSet),
    addresses: hosts.map(({ addresses }) => addresses.join(" ")),
    agentVersions: hosts.map(({ agentVersion = "" }) => agentVersion),
    sourceMasks: hosts.map(sourceMask),
    reasons: reasons.values,
    labelSets: labelSets.values.map((labels) => ({ values: Object.fromEntries(labels) })),
    maintenance: Object.fromEntries(
      hosts.flatMap(({ key, maintenance }) => (maintenance ? [[key, maintenanceMessage(maintenance)]] : [])),
    ),
    outages: outages.map(({ sinceMs, hosts: keys, common, commonCount = 0 }) => ({
      sinceMs: BigInt(sinceMs),
      keys: [...keys],
      common,
      commonCount,
    })),
  };
}

function sourceMask({ sources }: Host): number {
  let mask = 0;
  for (const source of sources.keys()) mask |= 1 << hostSources.valueOf(source);
  return mask;
}

function labelsKey(labels: Host["labels"]): string {
  return JSON.stringify([...labels]);
}

/** Numbers distinct values in the order in which they first appear. */
class Dictionary<Value> {
  readonly values: Value[] = [];
  /** The total length of the keys. */
  length = 0;
  readonly #indexes = new Map<string, number>();

  indexOf(key: string, value: Value): number {
    const known = this.#indexes.get(key);
    if (known !== undefined) return known;
    this.#indexes.set(key, this.values.length);
    this.length += key.length;
    return this.values.push(value) - 1;
  }
}
