import { list, number, string, struct } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import { type NamespacedGroup, withNamespace } from "./namespace.ts";
import { objectLabels, type TargetResource } from "./resource.ts";

interface Service extends NamespacedGroup {
  /** The first IP family, if the service is dual-stack. */
  readonly primaryFamily: string | undefined;
}

const decodeService = struct({
  spec: struct({
    type: string,
    clusterIP: string,
    externalName: string,
    loadBalancerIP: string,
    ipFamilyPolicy: string,
    ipFamilies: list(string),
    ports: list(struct({ name: string, port: number, protocol: string })),
  }),
  status: struct({ loadBalancer: struct({ ingress: list(struct({ ip: string })) }) }),
});

/** A service has a target for each port, at its DNS name. */
export const services: TargetResource<Service> = {
  api: "api/v1",
  plural: "services",
  role: "service",
  decode(object, metadata) {
    const { spec, status } = decodeService(object);
    const { type } = spec;
    const balancerIps = status.loadBalancer.ingress.flatMap(({ ip }) => ip || []).join(",");
    const typeLabels = metaLabels("kubernetes_service", {
      type,
      ...(type === "ExternalName" ? { external_name: spec.externalName } : { cluster_ip: spec.clusterIP }),
      ...(type === "LoadBalancer" && { loadbalancer_ip: balancerIps || spec.loadBalancerIP }),
    });
    return {
      namespace: metadata.namespace,
      primaryFamily: spec.ipFamilyPolicy.endsWith("DualStack") ? spec.ipFamilies[0] : undefined,
      labels: objectLabels("service", metadata),
      targets: spec.ports.map(({ name, port, protocol }) => ({
        ...addressLabel(`${metadata.name}.${metadata.namespace}.svc`, port),
        ...metaLabels("kubernetes_service_port", { name, number: port, protocol }),
        ...typeLabels,
      })),
    };
  },
  group: withNamespace,
};
