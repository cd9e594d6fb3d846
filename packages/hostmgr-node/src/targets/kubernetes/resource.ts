import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup } from "@mon/hostmgr/targets";
import { boolean, type Decoder, list, string, stringMap, struct } from "../decode.ts";
import { metaLabels } from "../labels.ts";
import type { KubernetesMetadata, KubernetesRole } from "../source-config.ts";

/** A kind of object in the Kubernetes API. */
export interface Resource<T extends object = object> {
  /** The path of its API group and version. */
  readonly api: string;
  readonly plural: string;
  readonly isClusterScoped?: boolean;
  /** The role of the selector that applies to it. */
  readonly role?: KubernetesRole;
  /** Reduces an object to what its targets need. Only this part is kept in memory, and other changes are ignored. */
  decode(object: unknown, metadata: Metadata): T;
}

/** A resource whose objects become groups of targets. */
export interface TargetResource<T extends object = object> extends Resource<T> {
  /** Must depend only on its arguments, because the result is cached. */
  group(object: T, related: RelatedObjects): Omit<TargetGroup, "id">;
}

/** The other objects that a source watches. */
export interface RelatedObjects {
  readonly attached: readonly KubernetesMetadata[];
  /** Returns undefined if the object does not exist, or its resource is not watched. */
  get<T extends object>(resource: Resource<T>, key: string): T | undefined;
}

/** The field `metadata` of an object. */
export interface Metadata {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly labels: Labels;
  readonly annotations: Labels;
  readonly ownerReferences: readonly Owner[];
}

/** An entry of `ownerReferences`. */
export interface Owner {
  readonly kind: string;
  readonly name: string;
  readonly controller: boolean;
}

export const decodeObject: Decoder<{ metadata: Metadata }> = struct({
  metadata: struct({
    name: string,
    namespace: string,
    uid: string,
    resourceVersion: string,
    labels: stringMap,
    annotations: stringMap,
    ownerReferences: list(struct({ kind: string, name: string, controller: boolean })),
  }),
});

/** Returns the key of an object: `namespace/name`, or the name of a cluster-scoped one. */
export function keyOf({ namespace, name }: Pick<Metadata, "namespace" | "name">): string {
  return namespace === "" ? name : `${namespace}/${name}`;
}

/** Returns the labels for an object's name, labels and annotations. A namespace has its name in `__meta_kubernetes_namespace` instead. */
export function objectLabels(
  kind: KubernetesRole | "namespace",
  { name, labels, annotations }: Metadata,
): Labels {
  const prefix = `kubernetes_${kind}`;
  return {
    ...(kind !== "namespace" && metaLabels(prefix, { name })),
    ...metaLabels(`${prefix}_label`, labels),
    ...presenceLabels(`${prefix}_labelpresent`, labels),
    ...metaLabels(`${prefix}_annotation`, annotations),
    ...presenceLabels(`${prefix}_annotationpresent`, annotations),
  };
}

/** Returns a label with the value `true` for each name, by which relabeling can tell an empty value from a missing one. */
export function presenceLabels(prefix: string, values: Labels): Labels {
  return metaLabels(prefix, Object.fromEntries(Object.keys(values).map((name) => [name, true])));
}
