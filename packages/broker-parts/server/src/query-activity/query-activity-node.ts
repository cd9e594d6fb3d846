import { type Client, Code, ConnectError, type ConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import type { QueryActivity, QueryActivityService } from "@mon/proto";
import { QueryActivityPeerService } from "@mon/proto/internal";
import type { QueryRunner } from "@mon/query-node";
import {
  callPeers,
  connectionKey,
  describePeerFailure,
  type MemberGate,
  type PeerCluster,
  type Peers,
  peersOf,
  servePeers,
} from "@mon/rpc";
import { addGauges } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { QueryList, QueryLog } from "./query-log.ts";

export interface QueryActivityDeps {
  readonly runner: QueryRunner;
  readonly log: QueryLog;
  /** Undefined for a standalone broker. */
  readonly cluster: PeerCluster<typeof QueryActivityPeerService> | undefined;
}

const peerCall = { timeoutMs: 3_000 } as const;
const idLengthMax = 64;

/** Lists and cancels the queries of all members of the cluster. */
export class QueryActivityNode {
  readonly #deps: QueryActivityDeps;
  readonly #peers: Peers<Client<typeof QueryActivityPeerService>>;

  constructor(deps: QueryActivityDeps) {
    this.#deps = deps;
    this.#peers = peersOf(deps.cluster, QueryActivityPeerService);
  }

  /** `mon.v1.QueryActivityService`. */
  get service(): ServiceImpl<typeof QueryActivityService> {
    return {
      listQueries: async (_, { values }) => {
        const list = await this.list();
        // Readers cannot list tokens, so they do not see who uses them either.
        if (values.get(connectionKey).caller?.role !== "reader") return list;
        return { ...list, running: list.running.map(withoutCaller), recent: list.recent.map(withoutCaller) };
      },
      cancelQuery: async ({ id }, { values }) => {
        if (id === "" || id.length > idLengthMax)
          throw new ConnectError(
            `id: expected 1 to ${idLengthMax} characters, got ${id.length}`,
            Code.InvalidArgument,
          );
        const { caller } = values.get(connectionKey);
        caller?.describe({ id });
        const query = await this.cancel(id);
        caller?.describe({ id, brokerId: query.brokerId, caller: query.caller, text: query.text });
        return { query };
      },
    };
  }

  async list(): Promise<QueryList> {
    const { responses, failures } = await callPeers(this.#peers, peerCall, (peer, { nodeId, options }) =>
      peer.listOwnQueries({ nodeId }, options),
    );
    const lists = [this.#listOwn(), ...responses];
    return {
      running: lists.flatMap(({ running }) => running).sort((a, b) => b.durationMs - a.durationMs),
      recent: lists.flatMap(({ recent }) => recent).sort((a, b) => endMsOf(b) - endMsOf(a)),
      missing: [...failures.map(describePeerFailure), ...lists.flatMap(({ missing }) => missing)],
    };
  }

  /** @throws {ConnectError} NOT_FOUND; UNAVAILABLE if the query may run on a member that did not respond */
  async cancel(id: string): Promise<QueryActivity> {
    const own = this.#cancelOwn(id);
    if (own !== undefined) return own;
    const { responses, failures } = await callPeers(this.#peers, peerCall, (peer, { nodeId, options }) =>
      peer.cancelOwnQuery({ nodeId, id }, options),
    );
    const [cancelled] = responses.flatMap(({ query }) => query ?? []);
    if (cancelled !== undefined) return cancelled;
    const name = `query ${JSON.stringify(id)}`;
    const reasons = failures.map(describePeerFailure).join("; ");
    throw failures.length > 0
      ? new ConnectError(`${name} was not found, but ${reasons}`, Code.Unavailable)
      : new ConnectError(`${name} is not running: list the queries with \`monctl queries\``, Code.NotFound);
  }

  /** Adds the service for other members to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, QueryActivityPeerService, {
      listOwnQueries: () => this.#listOwn(),
      cancelOwnQuery: ({ id }) => {
        const query = this.#cancelOwn(id);
        return query === undefined ? {} : { query };
      },
    });
  }

  addMetrics(registry: Registry): void {
    const { runner } = this.#deps;
    const add = (name: string, help: string, read: () => number): void =>
      addGauges(registry, { name, help, labelNames: [] }, () => [[{}, read()]]);
    const waiting = (): number => [...runner.running].filter(({ state }) => state === "waiting").length;
    add(
      "mon_queries_running",
      "Queries that are being evaluated or sent, including rules.",
      () => runner.running.size - waiting(),
    );
    add("mon_queries_waiting", "Queries that wait for other queries to end.", waiting);
    add(
      "mon_query_memory_bytes",
      "Memory that counts against query.memoryBytesMax, in bytes.",
      () => runner.heldBytes,
    );
    add("mon_query_workers", "Worker threads for queries and rules.", () => runner.workerCount);
  }

  #listOwn(): QueryList {
    return this.#deps.log.list(this.#deps.runner.running);
  }

  #cancelOwn(id: string): QueryActivity | undefined {
    const query = [...this.#deps.runner.running].find((running) => running.id === id);
    query?.cancel("the query was cancelled by an admin");
    return query && this.#deps.log.describe(query);
  }
}

function endMsOf({ startedAtMs, durationMs }: QueryActivity): number {
  return Number(startedAtMs) + durationMs;
}

function withoutCaller(query: QueryActivity): QueryActivity {
  return { ...query, caller: "", address: "" };
}
