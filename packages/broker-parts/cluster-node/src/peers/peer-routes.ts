import type { ConnectRouter } from "@connectrpc/connect";
import { FlushService, PeerService } from "@mon/proto/internal";
import { peerMessageBytesMax } from "@mon/rpc";
import { storeCopies } from "../copies/replica-service.ts";
import type { KnownPeers } from "../forwarding/outdated-messages.ts";
import { takeSeries } from "../forwarding/series-messages.ts";
import { takeForwarded } from "../shared-store/forwarding.ts";
import { createFlushService } from "./flush-service.ts";
import type { MemberServices } from "./member-services.ts";
import { createPeerService, type PeerServiceDeps } from "./peer-service.ts";

/** What other brokers can call. */
export interface PeerRoutesDeps extends PeerServiceDeps {
  readonly peers: KnownPeers;
  /** Undefined until the member is started. */
  readonly services: MemberServices | undefined;
}

/** Registers all of a member's services on the peer port, except Raft's. */
export function addPeerRoutes(router: ConnectRouter, deps: PeerRoutesDeps): void {
  const { member, peers, gate, services } = deps;
  const { series, replicas, hosts, discovery, watches, alerts, config, certificates } = services ?? {};
  for (const each of [replicas, hosts, discovery, watches, alerts, config, certificates])
    each?.routes(router, gate);
  router.service(PeerService, createPeerService(deps), { readMaxBytes: peerMessageBytesMax });
  const flushService = createFlushService({
    forward: (request, context) =>
      takeForwarded({ member, peers, gate, take: (...sent) => services?.take(...sent) }, request, context),
    series: series && ((request, context) => takeSeries({ ...series, gate, peers }, request, context)),
    write: replicas && ((request, context) => storeCopies({ ...replicas.receiver, gate }, request, context)),
  });
  router.service(FlushService, flushService, { readMaxBytes: peerMessageBytesMax });
}
