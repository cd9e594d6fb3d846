import { createClient, createRouterTransport } from "@connectrpc/connect";
import { ReplicaService } from "@mon/proto/internal";
import { CatalogueServer } from "@mon/replication";
import { expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { RemotePeer } from "../src/copies/remote-peer.ts";
import { createReplicaService } from "../src/copies/replica-service.ts";

function peerWith(store: object): RemotePeer {
  const server = {
    answer: async (epoch: number, read: () => Promise<unknown>) => ({
      status: "ok",
      epoch,
      value: await read(),
    }),
  };
  const catalogue = new CatalogueServer({ store, server } as never);
  const service = createReplicaService({ catalogue, gate: { assertMember() {} } } as never);
  const transport = createRouterTransport((router) => void router.service(ReplicaService, service));
  return new RemotePeer({ client: () => createClient(ReplicaService, transport) } as never, "a");
}

it("gets the label names of another broker without its series", async () => {
  const metrics = async () => [{ labelNames: ["job", "pod"] }, { labelNames: ["instance", "job"] }];
  const reply = await peerWith({ metrics }).series({ epoch: 3, selector: { isForLabelNames: true } });
  const hosts = reply.status === "ok" ? await collect(reply.value) : [];
  expect(hosts.flatMap(({ series }) => series.map(({ labels }) => labels[0]?.name))).toEqual([
    undefined,
    "instance",
    "job",
    "pod",
  ]);
});

it("gets the values of a label from another broker's index, also if they fill several messages", async () => {
  const values = Array.from({ length: 5_000 }, (_, i) => `pod-${i}`);
  const peer = peerWith({ labelValues: async (label: string) => (label === "pod" ? values : []) });
  const valuesOf = async (acceptsValuesOf: string) => {
    const reply = await peer.series({ epoch: 3, selector: {}, acceptsValuesOf });
    const hosts = reply.status === "ok" ? await collect(reply.value) : undefined;
    return hosts?.flatMap(({ series }) => series.map(({ labels }) => labels[0]!.value));
  };
  expect(await valuesOf("pod")).toEqual(values.toSorted());
  expect(await valuesOf("absent")).toEqual([]);
});

it("gets one target for a large fleet of another broker, if it accepts that", async () => {
  const fleet = Array.from({ length: 10_001 }, (_, i) => ({ hostId: `web-${i}`, labels: [] }));
  const pod = { hostId: "node-1", labels: [{ name: "instance", value: "pod:80" }] };
  const peer = peerWith({ targets: async () => [...fleet, pod] });
  const hostIdsOf = async (joinsPlainTargets: boolean) => {
    const reply = await peer.series({ epoch: 3, selector: { joinsPlainTargets }, acceptsTargets: true });
    return reply.status === "ok" ? (await collect(reply.value)).map(({ hostId }) => hostId) : [];
  };
  expect(await hostIdsOf(true)).toEqual(["*", "node-1"]);
  expect(await hostIdsOf(false)).toHaveLength(10_002);
});
