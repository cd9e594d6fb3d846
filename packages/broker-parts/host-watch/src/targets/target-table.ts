import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ListTargetsRequest,
  type ScrapeAgent,
  ScrapeAgentSchema,
  type ScrapeTarget,
  TargetState,
} from "@mon/proto";
import { withLocalTargets } from "./local-targets.ts";

/** Selects targets. */
export type TargetFilter = Pick<ListTargetsRequest, "job" | "omitActive" | "omitDropped">;

/** One report of an agent. */
interface Report {
  /** The report without its targets. */
  readonly summary: ScrapeAgent;
  /** The targets of each part. They stay encoded, which takes a fraction of the memory. */
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  readonly receivedMs: number;
}

/** The dependencies and limits of a {@link TargetTable}. */
export interface TargetTableOptions {
  readonly monotonicNow: () => number;
  /** Yields to the event loop. */
  readonly nextTurn: () => Promise<unknown>;
  /** The size of all reports. Further ones are refused. Default: 64 MiB. */
  readonly bytesMax?: number;
}

/** Agents report at least once a minute. */
const keptMs = 180_000;
/** The size of one report, and of the targets in one listing. A listing must fit into a message between brokers. */
const listedBytesMax = 8 * 1_048_576;
/** The estimated memory of a part, apart from its content. */
const overheadBytes = 512;

/** Identifies an agent among those of all hosts. */
export function agentKey({ hostId, agentId }: Pick<ScrapeAgent, "hostId" | "agentId">): string {
  return `${hostId} ${agentId}`;
}

/** The latest targets of the agents that report to this broker. */
export class TargetTable {
  readonly #options: TargetTableOptions;
  /** Both maps are in order of arrival. */
  readonly #complete = new Map<string, Report>();
  readonly #incomplete = new Map<string, Report>();
  #bytes = 0;

  constructor(options: TargetTableOptions) {
    this.#options = options;
  }

  /** Adds a part of a report. @throws {ConnectError} ABORTED if an earlier part is missing; RESOURCE_EXHAUSTED */
  add(agent: ScrapeAgent, { part, hasMore }: { readonly part: number; readonly hasMore: boolean }): void {
    const { monotonicNow, bytesMax = 64 * 1_048_576 } = this.#options;
    this.#expire();
    const key = agentKey(agent);
    const summary = { ...agent, targets: [], localTargets: [] };
    const begun = this.#remove(this.#incomplete, key);
    if (part > 0 && (begun?.parts.length !== part || begun.summary.reportedAtMs !== agent.reportedAtMs))
      throw new ConnectError(`part ${part - 1} of the report is missing: start again`, Code.Aborted);
    const earlier =
      part > 0 ? begun! : { summary, parts: [], bytes: toBinary(ScrapeAgentSchema, summary).length };
    const encoded = toBinary(ScrapeAgentSchema, create(ScrapeAgentSchema, { targets: agent.targets }));
    const bytes = earlier.bytes + encoded.length + overheadBytes;
    const replacedBytes = this.#complete.get(key)?.bytes ?? 0;
    if (bytes > listedBytesMax || this.#bytes - replacedBytes + bytes > bytesMax)
      throw new ConnectError("the broker's list of scrape targets is full", Code.ResourceExhausted);
    if (!hasMore) this.#remove(this.#complete, key);
    const report = {
      summary: {
        ...earlier.summary,
        localTargets: withLocalTargets(earlier.summary.localTargets, agent.targets),
      },
      parts: [...earlier.parts, encoded],
      bytes,
      receivedMs: monotonicNow(),
    };
    (hasMore ? this.#incomplete : this.#complete).set(key, report);
    this.#bytes += bytes;
  }

  /** Lists all agents, with the selected targets up to the size limit. */
  async list({ job, omitActive, omitDropped }: TargetFilter): Promise<ScrapeAgent[]> {
    this.#expire();
    const reports = [...this.#complete.values()];
    if (omitActive && omitDropped) return reports.map(({ summary }) => summary);
    const isSelected = (target: ScrapeTarget): boolean =>
      (job === "" || target.job === job) &&
      !(target.state === TargetState.DROPPED ? omitDropped : omitActive);
    const agents: ScrapeAgent[] = [];
    let listedBytes = 0;
    for (const { summary, parts } of reports) {
      const selected: ScrapeTarget[][] = [];
      for (const part of job === "" || summary.jobs.some(({ name }) => name === job) ? parts : []) {
        if (listedBytes + part.length > listedBytesMax) break;
        const { targets } = fromBinary(ScrapeAgentSchema, part);
        const kept = targets.filter(isSelected);
        selected.push(kept);
        listedBytes += (part.length * kept.length) / Math.max(1, targets.length);
        await this.#options.nextTurn();
      }
      agents.push({ ...summary, targets: selected.flat() });
    }
    return agents;
  }

  #expire(): void {
    const oldestMs = this.#options.monotonicNow() - keptMs;
    for (const reports of [this.#complete, this.#incomplete]) {
      for (const [key, { receivedMs }] of reports) {
        if (receivedMs > oldestMs) break;
        this.#remove(reports, key);
      }
    }
  }

  #remove(reports: Map<string, Report>, key: string): Report | undefined {
    const report = reports.get(key);
    reports.delete(key);
    this.#bytes -= report?.bytes ?? 0;
    return report;
  }
}
