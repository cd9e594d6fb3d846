import { monotonicNow } from "@mon/base/internal";
import { OwnerLink, type OwnerLinkDeps } from "./owner-link.ts";
import { directOwners, streamHostsMin } from "./owner-plan.ts";
import type { Placement } from "./placement.ts";
import type { ReportLane } from "./session.ts";

export interface OwnerRoutesDeps extends OwnerLinkDeps {
  readonly placement: Placement;
  /** Returns the broker of the main connection, if there is one. */
  readonly mainBroker: () => string | undefined;
  /** Asks that broker for the current ring. */
  readonly refreshRing: () => void;
}

/** How often the ring and the choice of owners are renewed while reports arrive, in milliseconds. */
const renewMs = 60_000;
/** A host counts for this long after its last report. */
const recentMs = 180_000;
const recentHostsMax = 100_000;

/** Chooses the connection for the reports of each scraped host, and keeps a connection to each owner that has enough of them. */
export class OwnerRoutes {
  readonly #deps: OwnerRoutesDeps;
  /** The monotonic time of each host's last report. */
  readonly #recent = new Map<string, number>();
  readonly #links = new Map<string, OwnerLink>();
  /** The links that have not ended, which includes those that are closing. */
  readonly #running = new Set<OwnerLink>();
  #renewAtMs: number | undefined;
  #plannedHosts = 0;
  /** Whether the main connection has reached an advertised address. Behind a load balancer, none may be reachable. */
  #hasReachedMember = false;
  #isClosed = false;

  constructor(deps: OwnerRoutesDeps) {
    this.#deps = deps;
  }

  /** Notes a report of a host. Amortised O(1). @returns the lane to its owner, or undefined for the main lane */
  laneOf(hostId: string): ReportLane | undefined {
    const { clock, placement, refreshRing } = this.#deps;
    const nowMs = monotonicNow(clock);
    const recent = this.#recent;
    if (recent.size < recentHostsMax || recent.has(hostId)) recent.set(hostId, nowMs);
    this.#renewAtMs ??= nowMs + renewMs;
    if (nowMs >= this.#renewAtMs) {
      this.#renewAtMs = nowMs + renewMs;
      for (const [id, atMs] of recent) if (nowMs - atMs > recentMs) recent.delete(id);
      if (this.#hasReachedMember && recent.size >= 2 * streamHostsMin) refreshRing();
      this.plan();
    } else if (recent.size > 1.1 * this.#plannedHosts) this.plan();
    const owner = this.#links.size === 0 ? undefined : placement.ownerOf(hostId, clock.now());
    return owner === undefined ? undefined : this.#links.get(owner)?.lane;
  }

  /** Chooses the owners again. Call it when the ring or the main connection has changed. O(hosts). */
  plan(): void {
    const { clock, placement, mainBroker } = this.#deps;
    const main = mainBroker();
    this.#plannedHosts = this.#recent.size;
    this.#hasReachedMember ||= placement.isAdvertised(main);
    if (main === undefined || !this.#hasReachedMember || this.#isClosed) return;
    const nowMs = clock.now();
    const owners = Array.from(this.#recent.keys(), (hostId) => placement.ownerOf(hostId, nowMs));
    const direct = directOwners(owners, main);
    for (const [broker, link] of this.#links) {
      if (direct.delete(broker)) continue;
      link.close();
      this.#links.delete(broker);
    }
    for (const broker of direct) {
      const link = new OwnerLink(broker, this.#deps);
      this.#links.set(broker, link);
      this.#running.add(link);
      void link.ended.then(() => this.#running.delete(link));
    }
  }

  /** Lets the links send what is due; only the one of this lane, if it is given. */
  wake(lane?: ReportLane): void {
    for (const link of this.#links.values()) if (lane === undefined || link.lane === lane) link.wake();
  }

  /** Closes all connections. It never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    await Promise.all(Array.from(this.#running, ({ ended }) => ended));
  }
}
