import {
  defineNumberRow,
  type HostKind,
  type HostOrigin,
  type NumberRowClass,
  type ReportRhythm,
} from "@mon/hostmgr/internal";
import type { FailedTargets } from "./life-sign.ts";
import { isLocalName } from "./report-inspection.ts";
import {
  type Channel,
  noLabels,
  type Route,
  type RouteNumbers,
  routeNumbers,
  type SenderLabels,
} from "./senders/route.ts";

const never = Number.NEGATIVE_INFINITY;

interface HeardNumbers extends RouteNumbers {
  heardMs: number;
  seenMs: number;
  newestTimestampMs: number;
  /** The start of the current period of inspections, the first signature that was inspected in it, and the last report's layout. */
  inspectedMs: number;
  signature: number;
  layoutSerial: number;
  hasLocalName: boolean;
  /** Whether the sender's protocol has identified the host as a process or a pod. */
  isInstance: boolean;
  isForwarded: boolean;
  isWitness: boolean;
  isScraped: boolean;
}

const HeardRow: NumberRowClass<HeardNumbers> = defineNumberRow<HeardNumbers>({
  ...routeNumbers,
  heardMs: never,
  seenMs: never,
  newestTimestampMs: never,
  inspectedMs: never,
  signature: 0,
  layoutSerial: 0,
  hasLocalName: false,
  isInstance: false,
  isForwarded: false,
  isWitness: false,
  isScraped: false,
});

/** The state that a host needs only if its reports are unusual. */
class RareState {
  /** When it was last seen with old, derived or unnamed samples. */
  notedMs: number = never;
  /** The latest of the timestamps that arrived after the newest one without exceeding it, and its arrival. */
  behindTimestampMs: number = never;
  behindMs: number = never;
  /** The arrival and the timestamp of the last report that was both old and not the newest. */
  oldMs: number = never;
  oldTimestampMs: number = never;
  failed: FailedTargets | undefined;
  /** The further signatures that were inspected in the current period. */
  signatures: readonly number[] = [];
  identifiedMs: number = never;
  identifiedReports = 0;
}

/** The state of a host that reports to this broker. Times are on the monotonic clock, except for report timestamps. */
export class HeardHost extends HeardRow implements Route {
  readonly hostId: string;
  kind: HostKind = "history";
  origin: HostOrigin | undefined;
  labels: SenderLabels = noLabels;
  channel: Channel | undefined;
  previous: Channel | undefined;
  mate: Route | undefined;
  /** Undefined on a standalone broker, where the monitor learns the report interval itself. */
  rhythm: ReportRhythm | undefined;
  rare: RareState | undefined;

  constructor(hostId: string) {
    super();
    this.hostId = hostId;
    this.hasLocalName = isLocalName(hostId);
  }

  /** Returns {@link rare}, which it creates if necessary. */
  ensureRare(): RareState {
    this.rare ??= new RareState();
    return this.rare;
  }
}
