import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup } from "@mon/hostmgr/targets";
import { list, number, string, struct } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import { objectLabels, type TargetResource } from "./resource.ts";

/** The types of a node's addresses, in order of preference. */
const addressTypes = ["InternalIP", "InternalDNS", "ExternalIP", "ExternalDNS", "LegacyHostIP", "Hostname"];

const decodeNode = struct({
  spec: struct({ providerID: string }),
  status: struct({
    addresses: list(struct({ type: string, address: string })),
    conditions: list(struct({ type: string, status: string })),
    daemonEndpoints: struct({ kubeletEndpoint: struct({ Port: number }) }),
  }),
});

/** A node's target is its kubelet. The labels of its group are those that `attach_metadata` gives to other roles. */
export const nodes: TargetResource<Omit<TargetGroup, "id">> = {
  api: "api/v1",
  plural: "nodes",
  role: "node",
  isClusterScoped: true,
  decode(object, metadata) {
    const { spec, status } = decodeNode(object);
    const labels = objectLabels("node", metadata);
    const firstAddresses = Object.fromEntries(
      status.addresses.toReversed().map(({ type, address }) => [type, address]),
    );
    const host = addressTypes.map((type) => firstAddresses[type]).find((address) => address !== undefined);
    if (host === undefined) return { labels, targets: [] };
    const conditions = status.conditions.map((each) => [each.type.toLowerCase(), each.status.toLowerCase()]);
    const target: Labels = {
      ...addressLabel(host, status.daemonEndpoints.kubeletEndpoint.Port),
      instance: metadata.name,
      ...metaLabels("kubernetes_node", { provider_id: spec.providerID }),
      ...metaLabels("kubernetes_node_address", firstAddresses),
      ...metaLabels("kubernetes_node_condition", Object.fromEntries(conditions)),
    };
    return { labels, targets: [target] };
  },
  group: (node) => node,
};
