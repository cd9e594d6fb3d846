import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import type { SeriesSamples } from "@mon/promql";
import { type EvaluatePartRequest, QueryPartPeerService, type QueryPartSummary } from "@mon/proto/internal";
import type { QuerySource } from "@mon/query";
import { type MemberGate, type PeerCluster, servePeers } from "@mon/rpc";
import type { MemoryAccount } from "@mon/store/internal";
import { Counter, type Registry } from "prom-client";
import { loadEngine } from "../load-engine.ts";
import { childOf, timedOut } from "../queries/abort.ts";
import type { QueryRunner } from "../queries/query-runner.ts";
import type { RunningQuery } from "../queries/running-query.ts";
import type { DivisionOutcome, EvaluatedPart, PartBrokers, PartCall } from "./part-call.ts";
import type { PartResponse } from "./part-messages.ts";

export interface PartNodeDeps {
  readonly runner: QueryRunner;
  readonly source: QuerySource;
  readonly cluster: Pick<PeerCluster<typeof QueryPartPeerService>, "nodeId" | "peer"> & {
    /** Why a member does not do its work. */
    impairmentOf?(nodeId: string): string | undefined;
  };
  /** Called with the reason why the parts of an expression were discarded. */
  readonly onDiscard: (error: unknown) => void;
}

/** A broker that works on a part sends a message this often, and its caller gives up after a longer silence. */
const progressMs = 1_000;
const silenceMsMax = 5_000;
/** The callers' own limits on queries normally keep the parts of other brokers far below this number. */
const servedMax = 512;

/** Evaluates the parts of divided queries: those of this broker wherever their hosts are, and those that other brokers send. */
export class PartNode implements PartBrokers {
  readonly #deps: PartNodeDeps;
  readonly #outcomes = new Counter({
    name: "mon_query_divisions_total",
    help: "Expressions of queries and rules that could be evaluated in parts, by whether they were divided among brokers.",
    labelNames: ["outcome"],
    registers: [],
  });
  #served = 0;

  constructor(deps: PartNodeDeps) {
    this.#deps = deps;
  }

  async evaluate(call: PartCall, memory: Pick<MemoryAccount, "hold">): Promise<EvaluatedPart> {
    if (call.share.nodeId !== this.#deps.cluster.nodeId) return await this.#ask(call, memory);
    const { evaluateShare, resultBytes } = await loadEngine();
    using query = this.#begin(call);
    const result = await evaluateShare(this.#deps, query, call);
    memory.hold(resultBytes(result.series));
    return result;
  }

  record(outcome: DivisionOutcome, error?: unknown): void {
    this.#outcomes.inc({ outcome });
    if (outcome === "discarded") this.#deps.onDiscard(error);
  }

  addMetrics(registry: Registry): void {
    registry.registerMetric(this.#outcomes);
  }

  /** Adds the service for other members to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, QueryPartPeerService, {
      evaluatePart: (request, context) => this.#serve(request, context.signal),
    });
  }

  async #ask(call: PartCall, memory: Pick<MemoryAccount, "hold">): Promise<EvaluatedPart> {
    const { cluster } = this.#deps;
    const { requestOf, resultBytes, seriesOf } = await loadEngine();
    const { nodeId } = call.share;
    const wasImpaired = cluster.impairmentOf?.(nodeId) !== undefined;
    const client = cluster.peer(nodeId).client(QueryPartPeerService);
    const abort = childOf(call.signal);
    const { signal } = abort;
    const silence = setTimeout(() => abort.abort(timedOut), silenceMsMax);
    const series: SeriesSamples[] = [];
    let summary: QueryPartSummary | undefined;
    try {
      for await (const response of client.evaluatePart(requestOf(cluster.nodeId, call), { signal })) {
        // A starved member keeps reporting progress. One that was impaired before has been chosen because it is needed.
        if (!wasImpaired && cluster.impairmentOf?.(nodeId) !== undefined)
          throw new ConnectError(`${nodeId} has become impaired`, Code.Unavailable);
        if (response.isLong) call.onLong();
        const batch = await seriesOf(response, signal);
        signal.throwIfAborted();
        memory.hold(resultBytes(batch));
        series.push(...batch);
        summary = response.summary;
        silence.refresh();
      }
    } finally {
      clearTimeout(silence);
    }
    if (summary === undefined) throw new ConnectError("the part has no summary", Code.DataLoss);
    const { warnings, infos, samplesUsed, samplesRead, cpuMs, lagMs } = summary;
    return {
      series,
      warnings,
      infos,
      samplesUsed: Number(samplesUsed),
      samplesRead: Number(samplesRead),
      cpuMs,
      lagMs,
    };
  }

  async *#serve(request: EvaluatePartRequest, signal: AbortSignal): AsyncGenerator<PartResponse> {
    if (this.#served >= servedMax)
      throw new ConnectError(`${servedMax} parts of queries are running already`, Code.ResourceExhausted);
    this.#served++;
    let wake = (): void => {};
    const progress = setInterval(() => wake(), progressMs);
    try {
      const { callOf, evaluateShare, responsesOf } = await loadEngine();
      let isLong = false;
      const onLong = (): void => {
        isLong = true;
        wake();
      };
      const call = { ...callOf(this.#deps.cluster.nodeId, request), signal, onLong };
      using query = this.#begin(call);
      const evaluating = evaluateShare(this.#deps, query, call);
      for (;;) {
        const result = await Promise.race([evaluating, new Promise<void>((resolve) => (wake = resolve))]);
        if (result !== undefined) break;
        yield { isLong };
      }
      for (const response of responsesOf(await evaluating)) {
        query.noteSending();
        yield response;
        if (response.summary === undefined) await nextQueryTurn(query.signal);
      }
    } catch (error) {
      throw ConnectError.from(error, Code.Aborted);
    } finally {
      clearInterval(progress);
      this.#served--;
    }
  }

  /** A part needs no slot, because it would otherwise wait for queries that are themselves waiting for their parts. */
  #begin({ part: { query, at, expression }, share, isRule, timeoutMs, signal }: PartCall): RunningQuery {
    // The dispatcher remembers by this text whether a task was long, and the kinds of shares differ in that.
    const text = `${share.copy?.differing ? "merged" : "own"} share of ${query.slice(expression.start, expression.end)}`;
    return this.#deps.runner.begin({
      api: "part",
      text,
      partOf: `${JSON.stringify(at)} ${query}`,
      needsNoSlot: true,
      isRule,
      timeoutMs,
      signal,
    });
  }
}
