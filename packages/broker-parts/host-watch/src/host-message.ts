import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Host, HostState } from "@mon/hostmgr/hosts";
import type {
  CheckState,
  CheckStatus,
  GuardAlarm,
  HostKind,
  HostOrigin,
  HostSource,
  HostTransition,
  Maintenance,
} from "@mon/hostmgr/internal";
import * as wire from "@mon/proto";
import * as peer from "@mon/proto/internal";

/** The values of a Protobuf enum and their names in this package. 0 has no name. */
class EnumNames<Name extends string, Value extends number> {
  readonly #values: Readonly<Record<Name, Value>>;
  readonly #names: ReadonlyMap<number, Name>;

  constructor(values: Readonly<Record<Name, Value>>) {
    this.#values = values;
    this.#names = new Map((Object.keys(values) as Name[]).map((name) => [values[name], name]));
  }

  get all(): Iterable<Name> {
    return this.#names.values();
  }

  valueOf(name: Name): Value {
    return this.#values[name];
  }

  /** Returns undefined for 0, and for a value that only a newer version knows. */
  nameOf(value: number): Name | undefined {
    return this.#names.get(value);
  }
}

export const hostStates: EnumNames<HostState, wire.HostState> = new EnumNames({
  discovered: wire.HostState.DISCOVERED,
  identified: wire.HostState.IDENTIFIED,
  registered: wire.HostState.REGISTERED,
  healthy: wire.HostState.HEALTHY,
  degraded: wire.HostState.DEGRADED,
  suspect: wire.HostState.SUSPECT,
  down: wire.HostState.DOWN,
  forgotten: wire.HostState.FORGOTTEN,
});

export const hostSources: EnumNames<HostSource, wire.HostSource> = new EnumNames({
  scan: wire.HostSource.SCAN,
  multicast: wire.HostSource.MULTICAST,
  file: wire.HostSource.FILE,
  api: wire.HostSource.API,
  report: wire.HostSource.REPORT,
});

export const hostOrigins: EnumNames<HostOrigin, peer.HostOrigin> = new EnumNames({
  probe: peer.HostOrigin.PROBE,
  own: peer.HostOrigin.OWN,
});

export const hostKinds: EnumNames<HostKind, peer.HostKind> = new EnumNames({
  history: peer.HostKind.HISTORY,
  sender: peer.HostKind.SENDER,
  instance: peer.HostKind.INSTANCE,
  machine: peer.HostKind.MACHINE,
});

export const checkStatuses: EnumNames<CheckStatus, wire.CheckStatus> = new EnumNames({
  passing: wire.CheckStatus.PASSING,
  warning: wire.CheckStatus.WARNING,
  critical: wire.CheckStatus.CRITICAL,
});

/** @param brokerId - the broker that watches the host */
export function watchedHostMessage(
  host: Host,
  brokerId: string,
): MessageInitShape<typeof wire.WatchedHostSchema> {
  const { key, hostId = "", addresses, labels, sources, agentVersion = "", state, maintenance } = host;
  const last = host.transitions.at(-1);
  return {
    key,
    hostId,
    agentVersion,
    brokerId,
    state: hostStates.valueOf(state),
    addresses: [...addresses],
    labels: Object.fromEntries(labels),
    sources: [...sources.keys()].map((source) => hostSources.valueOf(source)),
    sinceMs: BigInt(host.sinceMs),
    ...(last !== undefined && { lastTransition: transitionMessage(last) }),
    ...(maintenance !== undefined && { maintenance: maintenanceMessage(maintenance) }),
    lastReportMs: BigInt(host.lastReportMs ?? 0),
    lastHeartbeatMs: BigInt(host.lastHeartbeatMs ?? 0),
    strip: stripMessage(host),
  };
}

/** The results of a host's last checks. */
export function stripMessage({
  strip,
}: Pick<Host, "strip">): MessageInitShape<typeof wire.CheckPointSchema>[] {
  return strip.map(({ atMs, status }) => ({ atMs: BigInt(atMs), status: checkStatuses.valueOf(status) }));
}

export function transitionMessage(
  transition: HostTransition,
): MessageInitShape<typeof wire.HostTransitionSchema> {
  const { seq, from, to, reason, evidence, atMs } = transition;
  return {
    seq: BigInt(seq),
    to: hostStates.valueOf(to),
    reason,
    evidence,
    atMs: BigInt(atMs),
    from: from === undefined ? wire.HostState.UNSPECIFIED : hostStates.valueOf(from),
  };
}

export function checkMessage(
  checkId: string,
  { status, last }: CheckState,
): MessageInitShape<typeof wire.HostCheckSchema> {
  const known = status !== undefined && { status: checkStatuses.valueOf(status) };
  if (last === undefined) return { checkId, ...known };
  const { atMs, durationMs: lastDurationMs, output } = last;
  const lastStatus = checkStatuses.valueOf(last.status);
  return { checkId, ...known, lastStatus, lastAtMs: BigInt(atMs), lastDurationMs, output };
}

export function maintenanceMessage({
  untilMs = 0,
  by,
  reason,
}: Maintenance): MessageInitShape<typeof wire.HostMaintenanceSchema> {
  return { untilMs: BigInt(untilMs), by, reason };
}

export function alarmMessage({
  sinceMs,
  failing,
  of,
}: GuardAlarm): MessageInitShape<typeof wire.HostAlarmSchema> {
  const counts = { failing: BigInt(failing), watched: BigInt(of) };
  return { ...counts, sinceMs: BigInt(sinceMs) };
}

export function alarmOf(message: wire.HostAlarm | undefined): GuardAlarm | undefined {
  if (message === undefined) return undefined;
  const { sinceMs, failing, watched } = message;
  return { sinceMs: Number(sinceMs), failing: Number(failing), of: Number(watched) };
}
