import { createClient, createRouterTransport } from "@connectrpc/connect";
import { ReplicaService } from "@mon/proto/internal";
import { expect, it, vi } from "vitest";
import { RemotePeer } from "../src/copies/remote-peer.ts";
import { createReplicaService } from "../src/copies/replica-service.ts";

it.each([
  [{ seenSinceMs: 1_000 }, { seenSinceMs: 1_000 }],
  [{ seenSinceMs: 1_000.5 }, { seenSinceMs: 1_000 }],
  [{ seenSinceMs: Number.NEGATIVE_INFINITY }, {}],
  [{ seenSinceMs: 1e30 }, {}],
  [{}, {}],
])("a request for hosts with %o reaches another broker's store with %o", async (sent, received) => {
  const hosts = vi.fn(async () => ({ status: "ok", epoch: 3, value: { hosts: [], total: 0 } }));
  const service = createReplicaService({ catalogue: { hosts }, gate: { assertMember() {} } } as never);
  const transport = createRouterTransport((router) => void router.service(ReplicaService, service));
  const peer = new RemotePeer({ client: () => createClient(ReplicaService, transport) } as never, "a");
  await peer.hosts({ epoch: 3, request: { limit: 10, ...sent } });
  expect(hosts).toHaveBeenCalledWith({ epoch: 3, request: { prefix: "", limit: 10, ...received } });
});
