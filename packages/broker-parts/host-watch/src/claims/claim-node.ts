import { randomUUID } from "node:crypto";
import { Code, ConnectError, type ConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import type { ClaimSeriesRequest, ClaimService, SeriesClaim } from "@mon/proto";
import { ClaimPeerService } from "@mon/proto/internal";
import {
  type Connection,
  callPeers,
  connectionKey,
  type MemberGate,
  type PeerCluster,
  peersOf,
  servePeers,
} from "@mon/rpc";
import { Gauge, type Registry } from "prom-client";
import type { GroupTable } from "../targets/group-table.ts";
import type { Claim, Conflict } from "./claim-index.ts";
import { assertClaim, claimFromMessage, mayWrite, messageFromClaim } from "./claim-messages.ts";
import { ClaimTable } from "./claim-table.ts";
import { type FindSeries, withOpenFormerSeries } from "./former-series.ts";
import type { SiteLabels } from "./site-labels.ts";

/** The dependencies of a {@link ClaimNode}. */
export interface ClaimNodeDeps {
  /** Undefined for a standalone broker. */
  readonly cluster: PeerCluster<typeof ClaimPeerService> | undefined;
  /** Whether all brokers of the cluster support claims; undefined while this broker is catching up. */
  readonly isSupported: () => boolean | undefined;
  readonly siteLabels: Pick<SiteLabels, "addedLabels">;
  readonly groups: Pick<GroupTable, "members">;
  readonly findSeries: FindSeries;
  readonly monotonicNow: () => number;
  readonly wallNow: () => number;
}

/** A renewal is answered from copies of the other brokers' claims that are at most this old. */
const copyAgeMs = 2_000;
const pullTimeoutMs = 1_000;
/** A refused agent asks every two seconds, so a refusal that is not repeated within this time has ended. */
const refusalKeptMs = 20_000;
const limits = { formerTargets: 100, awaitedRuns: 100, refusals: 1_000, externalLabels: 64 } as const;

/** Answers the claims of agents, so that each series has one writer. See ADR 99. */
export class ClaimNode {
  readonly #deps: ClaimNodeDeps;
  readonly #table: ClaimTable;
  /** The refused agents of this broker by run, in the order of their last refusal. */
  readonly #refusals = new Map<
    string,
    { readonly hostId: string; readonly text: string; readonly atMs: number }
  >();
  /** The running or last refresh, and the one that waits for it. */
  #refresh = { startMs: Number.NEGATIVE_INFINITY, done: Promise.resolve() };
  #nextRefresh: Promise<void> | undefined;

  constructor(deps: ClaimNodeDeps) {
    this.#deps = deps;
    this.#table = new ClaimTable(randomUUID(), deps.monotonicNow);
  }

  /** `mon.v1.ClaimService`. */
  get service(): ServiceImpl<typeof ClaimService> {
    return {
      claimSeries: async (request, { values }) => {
        const { claim: message, awaitedRunIds } = request;
        assertClaim(message);
        const connection = values.get(connectionKey);
        connection.caller?.assertHost(message.hostId);
        if ((this.#table.ownClaim(message.runId) ?? message).hostId !== message.hostId)
          throw new ConnectError(`the run ${message.runId} belongs to another host`, Code.PermissionDenied);
        const isSupported = this.#deps.isSupported();
        if (isSupported === undefined)
          throw new ConnectError("this broker is catching up with its cluster", Code.Unavailable);
        if (!isSupported) return {};
        if (message.isStopped) {
          this.#table.end(message.runId, true);
          this.#refusals.delete(message.runId);
          return { isSupported: true };
        }
        const claim = await this.#record(message, connection);
        if (claim === undefined) return { needsTargets: true };
        const conflicts = this.#conflictsOf(claim);
        this.#noteRefusal(claim, conflicts);
        const added = await this.#addedLabels(request, claim);
        return {
          isSupported: true,
          sinceMs: BigInt(claim.sinceMs),
          conflicts: conflicts.map(({ holder: { runId, hostId, machineId }, collectors, targets }) => ({
            ...{ runId, hostId, collectors },
            isSameMachine: machineId === claim.machineId,
            targets: targets.join("\n"),
          })),
          stoppedRunIds: awaitedRunIds
            .slice(0, limits.awaitedRuns)
            .filter((id) => this.#table.hasStopped(id)),
          ...(added && { addedLabels: { labels: Object.fromEntries(added) } }),
        };
      },
      findFormerSeries: async ({ targets, ...caller }, { values }) => {
        if (targets.length > limits.formerTargets)
          throw new ConnectError(
            `expected at most ${limits.formerTargets} targets, got ${targets.length}`,
            Code.InvalidArgument,
          );
        const hostPattern = values.get(connectionKey).caller?.hostPattern ?? "*";
        const unclaimed = targets.filter(
          ({ key }) => mayWrite(hostPattern, key) && !this.#table.index.hasOtherWriter(key, caller),
        );
        const open = await withOpenFormerSeries(unclaimed, this.#deps.findSeries);
        return { indexes: targets.flatMap((target, index) => (open.has(target) ? index : [])) };
      },
    };
  }

  /** A sentence for each agent of this broker that is refused. */
  get problems(): string[] {
    return this.#currentRefusals().map(({ text }) => text);
  }

  /** Adds the service for other members to the peer port. */
  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, ClaimPeerService, {
      pullClaims: ({ epoch, version }) => {
        this.#table.expire();
        const changes = this.#table.changesAfter({ epoch, version: Number(version) });
        return {
          epoch: changes.epoch,
          version: BigInt(changes.version),
          claims: changes.claims.map(messageFromClaim),
        };
      },
    });
  }

  addMetrics(registry: Registry): void {
    const gauge: Gauge = new Gauge({
      name: "mon_agents_refused",
      help: "Agents of this broker that may not write some of their series, because another agent writes them.",
      labelNames: ["sender"],
      registers: [registry],
      collect: () => {
        gauge.reset();
        for (const { hostId } of this.#currentRefusals()) gauge.inc({ sender: hostId });
      },
    });
  }

  /** Records a claim, and updates the copies of the others. @returns undefined if its targets are not known */
  async #record(message: SeriesClaim, { caller, session }: Connection): Promise<Claim | undefined> {
    const known = this.#table.ownClaim(message.runId);
    if (known?.listId === message.listId) {
      this.#table.renew(known.runId, session);
      await (this.#deps.monotonicNow() - this.#refresh.startMs < copyAgeMs
        ? this.#refresh.done
        : this.#refreshSoon());
      return known;
    }
    if (message.targets === undefined) return undefined;
    const sinceMs = Number(message.sinceMs) || (known?.sinceMs ?? Math.round(this.#deps.wallNow()));
    const claim = { ...claimFromMessage(message, caller?.hostPattern), sinceMs };
    this.#table.put(claim, session);
    // Of two claims that arrive at different brokers at once, at least one then finds the other.
    await this.#refreshSoon();
    return claim;
  }

  /** Resolves after a refresh that begins after this call. Callers that wait together share it. */
  #refreshSoon(): Promise<void> {
    this.#nextRefresh ??= this.#refresh.done.then(() => {
      this.#nextRefresh = undefined;
      const startMs = this.#deps.monotonicNow();
      this.#refresh = { startMs, done: this.#pull() };
      return this.#refresh.done;
    });
    return this.#nextRefresh;
  }

  async #pull(): Promise<void> {
    const table = this.#table;
    table.expire();
    const peers = peersOf(this.#deps.cluster, ClaimPeerService);
    const { responses } = await callPeers(
      peers,
      { timeoutMs: pullTimeoutMs },
      async (peer, { nodeId, peerId, options }) => {
        const position = table.positionOf(peerId);
        const request = { nodeId, epoch: position.epoch, version: BigInt(position.version) };
        const { epoch, version, claims } = await peer.pullClaims(request, options);
        table.merge(peerId, {
          epoch,
          version: Number(version),
          claims: claims.map((claim) => claimFromMessage(claim)),
        });
        return peerId;
      },
    );
    table.retainPeers(responses);
  }

  #conflictsOf(claim: Claim): Conflict[] {
    const conflicts = this.#table.index.conflictsOf(claim);
    const gone = conflicts.filter(({ holder }) => this.#table.endIfGone(holder.runId));
    return gone.length === 0 ? conflicts : this.#conflictsOf(claim);
  }

  /** A scrape group changes its labels only when all its agents can, because two of them would otherwise store a target twice. */
  async #addedLabels(
    { externalLabels }: ClaimSeriesRequest,
    { scrapeGroup }: Claim,
  ): ReturnType<SiteLabels["addedLabels"]> {
    if (externalLabels === undefined) return undefined;
    const presented = Object.entries(externalLabels.labels);
    if (presented.length > limits.externalLabels)
      throw new ConnectError(
        `expected at most ${limits.externalLabels} external labels, got ${presented.length}`,
        Code.InvalidArgument,
      );
    const added = await this.#deps.siteLabels.addedLabels(presented);
    // The last heartbeat of an agent that has just been upgraded is still that of its former run, but only newer agents make claims.
    const hasOlderAgent = this.#deps.groups.members.some(
      ({ hostId, group, isAlive, canAddLabels }) =>
        group === scrapeGroup && isAlive && !canAddLabels && !this.#table.index.hasAgent(hostId, group),
    );
    return hasOlderAgent ? undefined : added;
  }

  #noteRefusal({ runId, hostId, machineId }: Claim, conflicts: readonly Conflict[]): void {
    this.#refusals.delete(runId);
    // The collectors of a second agent on the same machine would only repeat what the first one reports.
    const conflict = conflicts.find(
      ({ holder, targets }) => targets.length > 0 || holder.machineId !== machineId,
    );
    if (conflict === undefined || this.#currentRefusals().length >= limits.refusals) return;
    const { holder, targets } = conflict;
    const text =
      holder.hostId === hostId
        ? `a second agent with the host id ${hostId} is refused, because it would write the same series: give each machine its own --host-id`
        : `agent ${hostId} is refused for ${targets.length} of its targets, because agent ${holder.hostId} writes the same series: see monctl targets`;
    this.#refusals.set(runId, { hostId, text, atMs: this.#deps.monotonicNow() });
  }

  #currentRefusals(): { readonly hostId: string; readonly text: string }[] {
    const oldestMs = this.#deps.monotonicNow() - refusalKeptMs;
    for (const [runId, { atMs }] of this.#refusals) if (atMs < oldestMs) this.#refusals.delete(runId);
    return [...this.#refusals.values()];
  }
}
