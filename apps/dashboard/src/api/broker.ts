import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, createClient, type Transport } from "@connectrpc/connect";
import {
  AdminService,
  Aggregation,
  AlertService,
  type ConfigOutcome,
  type ConfigVersion,
  type FindHostsRequestSchema,
  type FindHostsResponse,
  type ForcedBroker,
  type GetConfigResponse,
  type GetConfigStatusResponse,
  type GetHostResponse,
  type GetRaftStatusResponse,
  type GetRingResponse,
  type GetScalingResponse,
  type HostLatest,
  HostOrder,
  type HostResources,
  type HostScan,
  HostService,
  type ListMembersResponse,
  type ListRuleGroupsResponse,
  type ListSilencesResponse,
  MatchType,
  type Metric,
  QueryService,
  type ScalingDecision,
  ScalingService,
  type SeriesValues,
  type WatchHostsResponse,
} from "@mon/proto";
import type { PromqlSeries } from "../alerts/alert-history.ts";
import { pieceOfPromql } from "../charts/frame.ts";
import type { Grid } from "../charts/step.ts";
import { type Vital, vitalQuery } from "../charts/vital.ts";
import type { ConfigDraft } from "../configuration/config-draft.ts";
import { intervalOfSeries } from "./rhythm.ts";

/** A change of the configuration waits for all brokers twice. */
const CHANGE_TIMEOUT_MS = 60_000;
/** Hosts that need a look and are named, at most. */
const WORST_HOSTS = 20;
/** Decisions about the number of brokers that are asked for. */
const DECISIONS = 50;

/** An answer, and what is missing from it: for people, empty when it is whole. */
export interface Answer<T> {
  readonly value: T;
  readonly missing: readonly string[];
}

/** Which values of which series. */
export interface RangeQuestion {
  readonly hosts: readonly string[];
  readonly name: string;
  readonly grid: Grid;
  /** Whether the increase a second is wanted instead of the mean. */
  readonly rate: boolean;
}

/** The cluster, as the broker that answers knows it; others may be ahead. */
export interface ClusterAnswer {
  readonly members: ListMembersResponse;
  readonly ring: GetRingResponse;
  /** How that broker takes part in Raft. */
  readonly raft: GetRaftStatusResponse;
}

/** Who is watched, and how they are. */
export interface FleetAnswer {
  /** Hosts that are not in maintenance: how many in each state, and the worst ones. */
  readonly expected: FindHostsResponse;
  /** The same of those that are. */
  readonly maintained: FindHostsResponse;
}

/** How many brokers the cluster has, and why. */
export interface ScalingAnswer {
  readonly scaling: GetScalingResponse;
  /** The last ones that changed something or had another reason than the one before; the newest first. */
  readonly decisions: readonly ScalingDecision[];
}

/** The configuration, each broker's part in it, and its versions with the newest first. */
export interface ConfigAnswer {
  readonly config: GetConfigResponse;
  readonly status: GetConfigStatusResponse;
  readonly versions: readonly ConfigVersion[];
}

/** How a change of the configuration is made. */
export interface ConfigChangeOptions {
  readonly comment: string;
  /** 0 for a change that needs no confirmation. */
  readonly confirmWithinMs: number;
  /** Whether the brokers only validate it. */
  readonly dryRun: boolean;
}

/** All that the page asks of the broker that served it. Every method throws a ConnectError when it gets no answer. */
export class Broker {
  readonly #admin: Client<typeof AdminService>;
  readonly #alerts: Client<typeof AlertService>;
  readonly #hosts: Client<typeof HostService>;
  readonly #query: Client<typeof QueryService>;
  readonly #scaling: Client<typeof ScalingService>;
  readonly #get: (path: string, signal: AbortSignal) => Promise<Response>;

  /** @param get - makes a plain request, for what is no call of a service */
  constructor(
    transport: Transport,
    get: (path: string, signal: AbortSignal) => Promise<Response> = (path, signal) => fetch(path, { signal }),
  ) {
    this.#get = get;
    this.#admin = createClient(AdminService, transport);
    this.#alerts = createClient(AlertService, transport);
    this.#hosts = createClient(HostService, transport);
    this.#query = createClient(QueryService, transport);
    this.#scaling = createClient(ScalingService, transport);
  }

  /** All rules and their alerts. */
  alerts(signal: AbortSignal): Promise<ListRuleGroupsResponse> {
    return this.#alerts.listRuleGroups({}, { signal });
  }

  /** The series of a PromQL query. @throws {Error} with the broker's reason */
  async promql(query: string, grid: Grid, signal: AbortSignal): Promise<PromqlSeries[]> {
    return (await this.#promql(query, grid, signal)).value;
  }

  /** The lines of a vital, host by host. @throws {Error} with the broker's reason */
  async vital(
    vital: Vital,
    hosts: readonly string[],
    grid: Grid,
    signal: AbortSignal,
  ): Promise<Answer<SeriesValues[]>> {
    const answers = await Promise.all(
      hosts.map((hostId) =>
        this.#promql(vitalQuery(vital, hostId, grid.stepMs, hosts.length === 1), grid, signal),
      ),
    );
    return {
      value: answers.flatMap(({ value }, index) =>
        value.map((series) => pieceOfPromql(hosts[index]!, series, grid)),
      ),
      missing: [...new Set(answers.flatMap((answer) => answer.missing))],
    };
  }

  async #promql(
    query: string,
    { startMs, endMs, stepMs }: Grid,
    signal: AbortSignal,
  ): Promise<Answer<PromqlSeries[]>> {
    const times = { start: `${startMs / 1_000}`, end: `${endMs / 1_000}`, step: `${stepMs / 1_000}` };
    const response = await this.#get(
      `/api/v1/query_range?${new URLSearchParams({ query, ...times })}`,
      signal,
    );
    const { data, error, warnings = [] } = await response.json().catch(() => ({}));
    if (data === undefined) throw new Error(error ?? `the broker answered ${response.status}`);
    return { value: data.result, missing: warnings };
  }

  /** Holds back notifications of alerts with these labels. @returns where it is not in force, for people */
  async silence(labels: Readonly<Record<string, string>>, endsAtMs: number): Promise<string[]> {
    const matchers = Object.entries(labels).map(([label, value]) => ({ label, type: "=", value }));
    const silence = { matchers, endsAtMs: BigInt(Math.round(endsAtMs)), createdBy: "the page" };
    return (await this.#alerts.createSilence({ silence })).problems;
  }

  /** Those of the brokers and of their Alertmanagers. */
  silences(signal: AbortSignal): Promise<ListSilencesResponse> {
    return this.#alerts.listSilences({}, { signal });
  }

  /** @returns where it may still be in force, for people */
  async endSilence(id: string): Promise<string[]> {
    return (await this.#alerts.endSilence({ id })).problems;
  }

  /** The cluster, also while there is no majority. A broker that is alone refuses it. */
  async cluster(signal: AbortSignal): Promise<ClusterAnswer> {
    const [members, ring, raft] = await Promise.all([
      this.#admin.listMembers({ stale: true }, { signal }),
      this.#admin.getRing({ stale: true }, { signal }),
      this.#admin.getRaftStatus({}, { signal }),
    ]);
    return { members, ring, raft };
  }

  /** How many brokers there are to be, and what was decided. A broker that is alone refuses it. */
  async scaling(signal: AbortSignal): Promise<ScalingAnswer> {
    const [scaling, { decisions }] = await Promise.all([
      this.#scaling.getScaling({}, { signal }),
      this.#scaling.listScalingDecisions({ limit: DECISIONS }, { signal }),
    ]);
    return { scaling, decisions };
  }

  /** The configuration; for admins only. */
  async config(signal: AbortSignal): Promise<ConfigAnswer> {
    // First and alone, so that a reader is refused once.
    const config = await this.#admin.getConfig({}, { signal });
    const [status, { versions }] = await Promise.all([
      this.#admin.getConfigStatus({}, { signal }),
      this.#admin.listConfigVersions({}, { signal }),
    ]);
    return { config, status, versions };
  }

  /** Makes a new version of the configuration, and returns when the brokers have applied it. */
  async changeConfig(draft: ConfigDraft, how: ConfigChangeOptions): Promise<ConfigOutcome> {
    const options = { ...how, baseVersion: draft.baseVersion, confirmWithinMs: BigInt(how.confirmWithinMs) };
    const call = { timeoutMs: CHANGE_TIMEOUT_MS };
    if (draft.kind === "rollback")
      return (await this.#admin.rollBackConfig({ version: draft.version, options }, call)).outcome!;
    const edits = [...draft.edits];
    const set = Object.fromEntries(
      edits.flatMap(([key, value]) => (value === null ? [] : [[key, value.trim()]])),
    );
    const unset = edits.flatMap(([key, value]) => (value === null ? [key] : []));
    return (await this.#admin.changeConfig({ set, unset, options }, call)).outcome!;
  }

  /** Keeps a version that would be rolled back. */
  async confirmConfig(version: number): Promise<void> {
    await this.#admin.confirmConfig({ version });
  }

  /** A page of the hosts that match. */
  findHosts(
    query: MessageInitShape<typeof FindHostsRequestSchema>,
    signal: AbortSignal,
  ): Promise<FindHostsResponse> {
    return this.#hosts.findHosts(query, { signal });
  }

  /** How all hosts are, in numbers. */
  async fleet(signal: AbortSignal): Promise<FleetAnswer> {
    const order = HostOrder.STATE;
    const [expected, maintained] = await Promise.all([
      this.findHosts({ isInMaintenance: false, order, pageSize: WORST_HOSTS }, signal),
      this.findHosts({ isInMaintenance: true, order, pageSize: 1 }, signal),
    ]);
    return { expected, maintained };
  }

  /** One host, with its checks and the changes of its state. */
  host(key: string, signal: AbortSignal): Promise<GetHostResponse> {
    return this.#hosts.getHost({ key }, { signal });
  }

  /** Changes of hosts' states from now on. */
  hostChanges(signal: AbortSignal): AsyncIterable<WatchHostsResponse> {
    return this.#hosts.watchHosts({}, { signal, timeoutMs: 0 });
  }

  /** Has all brokers call down the hosts that look down, however many they are. @returns what came of it, for each broker */
  async forceDown(): Promise<ForcedBroker[]> {
    return (await this.#hosts.forceDown({})).brokers;
  }

  /** Scans that are under way, and the last ones. */
  async scans(signal: AbortSignal): Promise<HostScan[]> {
    return (await this.#hosts.listScans({}, { signal })).scans;
  }

  /** Series that a host has. */
  async series(hostId: string, signal: AbortSignal): Promise<number> {
    // The shortest of the ids that begin with it comes first.
    const { hosts } = await this.#query.listHosts({ prefix: hostId, pageSize: 1 }, { signal });
    return hosts[0]?.hostId === hostId ? hosts[0].series : 0;
  }

  /** The current CPU, memory, disk, network and load of the named hosts. */
  async resources(hosts: readonly string[], signal: AbortSignal): Promise<Answer<HostResources[]>> {
    if (hosts.length === 0) return { value: [], missing: [] };
    const answer = await this.#query.queryHostResources({ hosts: [...hosts] }, { signal });
    return { value: answer.hosts, missing: missing(answer) };
  }

  /** Last values of all metrics of the named hosts. */
  async latest(hosts: readonly string[], signal: AbortSignal): Promise<Answer<HostLatest[]>> {
    // The broker would take it for all hosts.
    if (hosts.length === 0) return { value: [], missing: [] };
    const answer = await this.#query.queryLatest({ hosts: [...hosts] }, { signal });
    return { value: answer.hosts, missing: missing(answer) };
  }

  /** Metrics of the named hosts, by name. */
  async metrics(hosts: readonly string[], signal: AbortSignal): Promise<Metric[]> {
    const answer = await this.#query.listMetrics({ hosts: [...hosts] }, { signal });
    return answer.metrics;
  }

  /** Values over a range of time: means of a window, or increases a second. */
  async range(question: RangeQuestion, signal: AbortSignal): Promise<Answer<SeriesValues[]>> {
    const { startMs, endMs, stepMs } = question.grid;
    return this.#collect(
      {
        hosts: [...question.hosts],
        name: question.name,
        startMs: BigInt(startMs),
        endMs: BigInt(endMs),
        stepMs: BigInt(stepMs),
        aggregation: question.rate ? Aggregation.RATE : Aggregation.AVG,
      },
      signal,
    );
  }

  /**
   * The rhythm of metrics: milliseconds between two samples, of the slowest host; null when no series has two samples
   * in the past twenty minutes.
   */
  async interval(
    hosts: readonly string[],
    names: readonly string[],
    nowMs: number,
    signal: AbortSignal,
  ): Promise<number | null> {
    const matchers = [{ label: "__name__", type: MatchType.REGEXP, value: names.join("|") }];
    const metrics = names.length === 1 ? { name: names[0]! } : { matchers };
    for (const spanMs of [90_000, 1_200_000]) {
      const request = { hosts: [...hosts], ...metrics, startMs: BigInt(Math.floor(nowMs - spanMs)) };
      const { value } = await this.#collect(request, signal);
      const intervalMs = intervalOfSeries(value);
      if (intervalMs !== null) return intervalMs;
    }
    return null;
  }

  async #collect(
    request: Parameters<Client<typeof QueryService>["queryRange"]>[0],
    signal: AbortSignal,
  ): Promise<Answer<SeriesValues[]>> {
    const series: SeriesValues[] = [];
    let gaps: readonly string[] = ["the answer was cut short"];
    for await (const part of this.#query.queryRange(request, { signal })) {
      series.push(...part.series);
      if (part.summary !== undefined) gaps = missing(part.summary);
    }
    return { value: series, missing: gaps };
  }
}

function missing(answer: { partial: boolean; missing: string[] }): readonly string[] {
  if (!answer.partial) return [];
  return answer.missing.length > 0 ? answer.missing : ["the broker did not say what"];
}
