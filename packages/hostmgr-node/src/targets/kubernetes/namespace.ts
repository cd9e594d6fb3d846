import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup } from "@mon/hostmgr/targets";
import { metaLabels } from "../labels.ts";
import { objectLabels, type RelatedObjects, type Resource } from "./resource.ts";

/** The targets of an object in a namespace. */
export interface NamespacedGroup extends Omit<TargetGroup, "id"> {
  readonly namespace: string;
}

export const namespaces: Resource<Labels> = {
  api: "api/v1",
  plural: "namespaces",
  isClusterScoped: true,
  decode: (_, metadata) => objectLabels("namespace", metadata),
};

/** Adds the name of the namespace to a group, and its metadata if that is attached. */
export function withNamespace(
  { namespace, labels, targets }: NamespacedGroup,
  related: RelatedObjects,
): Omit<TargetGroup, "id"> {
  return {
    labels: { ...metaLabels("kubernetes", { namespace }), ...labels, ...related.get(namespaces, namespace) },
    targets,
  };
}
