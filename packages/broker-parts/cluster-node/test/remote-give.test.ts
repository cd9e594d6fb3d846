import { createClient, createRouterTransport } from "@connectrpc/connect";
import { ByteBudget } from "@mon/intake";
import { ReplicaService } from "@mon/proto/internal";
import type { GiveRequest } from "@mon/replication";
import { expect, it } from "vitest";
import { RemotePeer } from "../src/copies/remote-peer.ts";
import { createReplicaService } from "../src/copies/replica-service.ts";

it("gives another broker several partitions in one call, and gets the receipt of each (R25)", async () => {
  const parts = [1, 2, 3].map((n) => ({
    partition: { hostId: `web-${n}`, blockStartMs: n },
    pieces: [{ kind: "fragment", timestampMs: n, idHigh: n, idLow: n, bytes: Uint8Array.of(n) } as const],
  }));
  const value = [1, 0, 3].map((n) => ({ held: n, sumHigh: n, sumLow: n, lacking: [] }));
  const requests: GiveRequest[] = [];
  const server = {
    async give(request: GiveRequest) {
      requests.push(request);
      return { status: "ok", epoch: 3, value };
    },
  };
  const deps = { server, budget: new ByteBudget(1_000), gate: { assertMember() {} } };
  const service = createReplicaService(deps as never);
  const transport = createRouterTransport((router) => void router.service(ReplicaService, service));
  const peer = new RemotePeer({ client: () => createClient(ReplicaService, transport) } as never, "a");
  expect(await peer.give({ epoch: 3, parts })).toEqual({ status: "ok", epoch: 3, value });
  expect(requests).toEqual([{ epoch: 3, parts }]);
});
