import type { FindHostsResponse, HostLatest } from "@mon/proto";
import type { Broker } from "../api/broker.ts";
import { type HostRow, hostRow } from "./host.ts";
import type { Answers, HostChanges } from "./host-changes.ts";
import { type HostFilter, queryOf } from "./host-query.ts";

/** A host with more series than this is not asked for its newest metrics: the answer would be long. */
const RECENT_SERIES_MAX = 200;

/** A page of the table of hosts. */
export interface HostPage {
  readonly rows: readonly HostRow[];
  /** Hosts that match, on all pages. */
  readonly total: number;
  /** Where the next page begins; empty on the last one. */
  readonly next: string;
  /** What the last values are missing. */
  readonly missing: readonly string[];
}

/**
 * Reads pages of the table of hosts. The broker chooses and sorts; last values are asked of the hosts on the page alone, so that
 * it costs the same however many hosts there are.
 */
export class HostTable {
  readonly #broker: Broker;
  readonly #found: Answers<FindHostsResponse>;
  /** Of the last page: the rhythm of a host is learned over time. */
  #rows: ReadonlyMap<string, HostRow> = new Map();
  /** Series of hosts on the last page that have none of the figures in the columns. */
  #series: ReadonlyMap<string, number> = new Map();

  constructor(broker: Broker, changes: HostChanges) {
    this.#broker = broker;
    this.#found = changes.answers();
  }

  /**
   * Reads a page again; of the hosts themselves when one has changed, or the filter. @param asOfMs - the broker's clock now
   *
   * @throws {ConnectError} without an answer; `InvalidArgument` when no page ended at `filter.after` in this order
   */
  async read(filter: HostFilter, asOfMs: number, signal: AbortSignal): Promise<HostPage> {
    const query = queryOf(filter);
    const { hosts, total, nextPageToken } = await this.#found(JSON.stringify(query), () =>
      this.#broker.findHosts(query, signal),
    );
    const reporting = hosts.flatMap(({ hostId, lastReportMs }) => (lastReportMs > 0n ? hostId : []));
    const vitals = await this.#broker.resources(reporting, signal);
    const found = new Map(vitals.value.map((each) => [each.hostId, each]));
    const others = await this.#recent(
      reporting.filter((hostId) => !found.has(hostId)),
      signal,
    );
    const latest = new Map(others.map((each) => [each.hostId, each]));
    const rows = hosts.map((watched) =>
      hostRow({
        watched,
        resources: found.get(watched.hostId),
        latest: latest.get(watched.hostId),
        before: this.#rows.get(watched.key),
        asOfMs,
      }),
    );
    this.#rows = new Map(rows.map((row) => [row.id, row]));
    return { rows, total: Number(total), next: nextPageToken, missing: vitals.missing };
  }

  /** Whatever hosts report that have none of the figures in the columns. */
  async #recent(hostIds: readonly string[], signal: AbortSignal): Promise<readonly HostLatest[]> {
    const series = hostIds.map(
      async (hostId) =>
        [hostId, this.#series.get(hostId) ?? (await this.#broker.series(hostId, signal))] as const,
    );
    this.#series = new Map(await Promise.all(series));
    const few = hostIds.filter((hostId) => this.#series.get(hostId)! <= RECENT_SERIES_MAX);
    return (await this.#broker.latest(few, signal)).value;
  }
}
