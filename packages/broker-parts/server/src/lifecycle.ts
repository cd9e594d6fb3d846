import type { StatsReporter } from "@mon/store/internal";
import type { AlertFacts, HealthFacts } from "./health/facts.ts";
import { type Finding, findingText, isAboutHosts } from "./health/finding.ts";
import { findingsFrom } from "./health/findings.ts";
import { isAboutSenders } from "./health/rejection-findings.ts";

/** The state of a broker. */
export type State = "starting" | "serving" | "degraded" | "draining";

/** The state of a broker, and its problems. */
export interface Health {
  readonly state: State;
  /** What an operator should know, the worst first; empty when all is well. */
  readonly findings: readonly Finding[];
  /** The findings about the broker and its cluster that are more than notices, as one line each. */
  readonly problems: readonly string[];
  /** Whether reports are accepted, as `/readyz` and gRPC health report it. */
  readonly isReady: boolean;
  /** Whether a shard of the store refuses writes. The broker stays ready, because the other shards accept theirs. */
  readonly hasUnavailableShard?: boolean;
  /** Whether its cluster has found that the broker does not do its work. */
  readonly isImpaired?: boolean;
}

/** The facts about a broker and its cluster, without those of the store. */
export type OtherFacts = Omit<HealthFacts, "store">;

/** The facts of a single broker without problems. */
const noOtherFacts: OtherFacts = {
  refusal: undefined,
  clock: { offset: undefined, doubt: undefined },
  hostListProblems: [],
  ruleProblems: [],
  certificates: [],
  cluster: undefined,
  nowMs: 0,
};

/**
 * Tracks a broker's lifecycle: starting → serving → draining. A serving broker is degraded if it, its store or its cluster has
 * a problem, and is not ready if it refuses reports or is impaired.
 */
export class Lifecycle {
  readonly #store: StatsReporter;
  readonly #otherFacts: () => OtherFacts;
  readonly #waitsFor: () => string | undefined;
  readonly #draining = new AbortController();
  #phase: "starting" | "serving" | "draining" = "starting";

  /** @param waitsFor - returns why a starting broker has not joined its cluster yet */
  constructor(
    store: StatsReporter,
    otherFacts: () => OtherFacts = () => noOtherFacts,
    waitsFor: () => string | undefined = () => undefined,
  ) {
    this.#store = store;
    this.#otherFacts = otherFacts;
    this.#waitsFor = waitsFor;
  }

  /** Aborted when the broker begins to stop. */
  get draining(): AbortSignal {
    return this.#draining.signal;
  }

  serve(): void {
    this.#phase = "serving";
  }

  drain(): void {
    this.#phase = "draining";
    this.#draining.abort();
  }

  /** Computes the broker's health. The arguments become findings, but do not change its state. */
  async health(
    alerts: readonly AlertFacts[] = [],
    limitedHosts: HealthFacts["limitedHosts"] = [],
    rejections: HealthFacts["rejections"] = [],
    scrapeProblems: readonly string[] = [],
    ha?: HealthFacts["ha"],
    memory?: HealthFacts["memory"],
  ): Promise<Health> {
    if (this.#phase === "starting")
      return transientHealth("starting", this.#waitsFor() ?? "opening the store, or joining the cluster");
    if (this.#phase === "draining") return transientHealth("draining", "stopping");
    const store = await this.#store.stats();
    const facts = {
      ...this.#otherFacts(),
      store,
      alerts,
      limitedHosts,
      rejections,
      scrapeProblems,
      ha,
      memory,
    };
    const findings = findingsFrom(facts);
    const problems = findings
      .filter(
        (finding) => finding.severity !== "notice" && !isAboutHosts(finding) && !isAboutSenders(finding),
      )
      // Alerts, their receivers and the room that is left say nothing about how this broker serves.
      .filter(({ kind }) => kind !== "broker_alert" && kind !== "store_filling" && !kind.startsWith("alert_"))
      .map(findingText);
    const own = facts.cluster?.members.find(({ nodeId }) => nodeId === facts.cluster?.nodeId);
    return {
      ...((store.unavailableShards ?? []).length > 0 && { hasUnavailableShard: true }),
      ...(own?.impairment !== undefined && { isImpaired: true }),
      state: problems.length === 0 ? "serving" : "degraded",
      findings,
      problems,
      isReady:
        store.unavailable === undefined && facts.refusal === undefined && own?.impairment === undefined,
    };
  }
}

/** A temporary state in which no reports are accepted. */
function transientHealth(state: "starting" | "draining", summary: string): Health {
  const finding: Finding = {
    kind: state,
    severity: "notice",
    summary,
    meaning: "",
    remedy: "",
    brokerIds: [],
  };
  return { state, findings: [finding], problems: [summary], isReady: false };
}
