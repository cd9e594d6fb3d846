import { type Client, Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { ReplicaCaller, ReplicaService } from "@mon/proto/internal";
import { matcherMessages, matchersOf, type Sighting, type WatchHub } from "@mon/rpc";
import type { Matcher } from "@mon/store";
import type { PeerGate } from "../peers/peer-gate.ts";

/** The dependencies for serving watches to other brokers. */
export interface WatchedDeps {
  readonly watchHub: WatchHub;
  readonly gate: Pick<PeerGate, "assertMember">;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** The part of `mon.v1.ReplicaService` that shows other brokers what this one acknowledges. */
export function createWatchService({
  watchHub,
  gate,
  draining,
}: WatchedDeps): Pick<ServiceImpl<typeof ReplicaService>, "watchReplicas"> {
  return {
    async *watchReplicas({ caller, wanted }, context) {
      gate.assertMember(context, callerIdOf(caller));
      const signal = AbortSignal.any([context.signal, draining]);
      const { hosts = [], matchers = [] } = wanted ?? {};
      // An empty first message tells the caller at once that the watch is established.
      yield { reports: [], reportsMissed: 0 };
      const own = watchHub.watch(hosts.length > 0 ? hosts : undefined, matchersOf(matchers), signal);
      for await (const { reports, missed } of own) yield { reports, reportsMissed: missed };
    },
  };
}

/** Returns the node id of the caller. @throws {ConnectError} INVALID_ARGUMENT if the request has none */
export function callerIdOf(caller: ReplicaCaller | undefined): string {
  if (caller !== undefined) return caller.nodeId;
  throw new ConnectError("caller: missing", Code.InvalidArgument);
}

/** Streams the reports that another broker acknowledges. @param nodeId - the id of this broker */
export async function* watchPeer(
  client: Client<typeof ReplicaService>,
  nodeId: string,
  hostIds: readonly string[] | undefined,
  matchers: readonly Matcher[],
  signal: AbortSignal,
): AsyncGenerator<Sighting> {
  const wanted = { hosts: [...(hostIds ?? [])], matchers: matcherMessages(matchers) };
  const messages = client.watchReplicas({ caller: { nodeId }, wanted }, { signal });
  for await (const { reports, reportsMissed: missed } of messages) yield { reports, missed };
}
