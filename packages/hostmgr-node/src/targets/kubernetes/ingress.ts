import { list, optional, string, struct } from "../decode.ts";
import { addressLabel, metaLabels } from "../labels.ts";
import { type NamespacedGroup, withNamespace } from "./namespace.ts";
import { objectLabels, type TargetResource } from "./resource.ts";

const decodeIngress = struct({
  spec: struct({
    ingressClassName: string,
    tls: list(struct({ hosts: list(string) })),
    rules: list(struct({ host: string, http: optional(struct({ paths: list(struct({ path: string })) })) })),
  }),
});

/** An ingress has a target for each path of each rule. */
export const ingresses: TargetResource<NamespacedGroup> = {
  api: "apis/networking.k8s.io/v1",
  plural: "ingresses",
  role: "ingress",
  decode(object, metadata) {
    const { spec } = decodeIngress(object);
    const tlsHosts = new Set(spec.tls.flatMap(({ hosts }) => hosts));
    return {
      namespace: metadata.namespace,
      labels: {
        ...objectLabels("ingress", metadata),
        ...metaLabels("kubernetes_ingress", { class_name: spec.ingressClassName }),
      },
      targets: spec.rules.flatMap(({ host, http }) => {
        const scheme = tlsHosts.has(host) || tlsHosts.has(host.replace(/^[^.]*/, "*")) ? "https" : "http";
        const paths = http?.paths.map(({ path }) => path || "/") ?? ["/"];
        return paths.map((path) => ({
          ...addressLabel(host),
          ...metaLabels("kubernetes_ingress", { scheme, host, path }),
        }));
      }),
    };
  },
  group: withNamespace,
};
