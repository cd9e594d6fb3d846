import type { HostNames } from "@mon/intake";
import type { KeyValue } from "@mon/proto/otlp";
import { noInstance } from "@mon/store";
import { labelsOf, setOwnLabel, sortedLabels, textOf } from "./labels.ts";

/** The attributes that become `job` and `instance`. */
const serviceKeys: ReadonlySet<string> = new Set([
  "service.name",
  "service.namespace",
  "service.instance.id",
]);

/** The attributes that tell processes, containers and pods apart. They become labels when there is no `service.instance.id`. */
const identifyingKeys: ReadonlySet<string> = new Set([
  "process.pid",
  "process.executable.name",
  "container.id",
  "container.name",
  "k8s.namespace.name",
  "k8s.pod.name",
  "k8s.pod.uid",
  "k8s.container.name",
]);

/** How resources are read. */
export interface ResourceOptions {
  readonly hosts: HostNames;
  /** The host id for resources whose attributes name no host or service. */
  readonly fallbackHost: string;
  /** Further attributes that become labels of every series of their resource. */
  readonly promoteResourceAttributes: readonly string[];
  /** Whether metrics and attributes keep the names that they are sent with. */
  readonly keepsNames: boolean;
}

/**
 * The host and the labels of one resource. They depend on its own attributes only, so its series are the same whatever else a
 * request contains and whichever broker receives it.
 */
export class Resource {
  readonly hostId: string;
  /** Whether the resource is a service instance or a pod. */
  readonly isInstance: boolean;
  /** The labels of `target_info`; undefined when the resource has nothing besides `job` and `instance`. */
  readonly info: ReadonlyMap<string, string> | undefined;
  /** Equal for resources that give their series the same labels. */
  readonly labelsKey: string;
  /** Equal for resources that have the same `target_info`. */
  readonly infoKey: string;
  readonly #attributes: readonly KeyValue[];
  readonly #keepsNames: boolean;
  readonly #job: string;
  readonly #instance: string;
  readonly #promoted: ReadonlyMap<string, string>;

  constructor(attributes: readonly KeyValue[], options: ResourceOptions) {
    const { keepsNames } = options;
    this.#attributes = attributes;
    this.#keepsNames = keepsNames;
    const textOfKey = (key: string): string =>
      textOf(attributes.find((attribute) => attribute.key === key)?.value);
    const instanceId = textOfKey("service.instance.id");
    const host = textOfKey("host.name") || textOfKey("host.id");
    this.#job = [textOfKey("service.namespace"), textOfKey("service.name")]
      .filter((part) => part !== "")
      .join("/");
    // Without the host, one service on many hosts would be one series.
    this.#instance = instanceId || host || noInstance;
    const hostIds = [host, instanceId, this.#job].map((name) => options.hosts.idOf(name));
    this.hostId = hostIds.find((id) => id !== "") ?? options.fallbackHost;
    this.isInstance = (instanceId || textOfKey("k8s.pod.name") || textOfKey("k8s.pod.uid")) !== "";
    const isPromoted = ({ key, value }: KeyValue): boolean =>
      ((instanceId === "" && identifyingKeys.has(key)) || options.promoteResourceAttributes.includes(key)) &&
      textOf(value) !== "";
    this.#promoted = labelsOf(attributes.filter(isPromoted), keepsNames);
    const info = labelsOf(
      attributes.filter(({ key }) => !serviceKeys.has(key)),
      keepsNames,
    );
    this.info = info.size === 0 ? undefined : this.#withTarget(info);
    this.infoKey = JSON.stringify(sortedLabels(info));
    this.labelsKey = JSON.stringify(sortedLabels(this.labelsOf([])));
  }

  /** The keys of the attributes that only one of two resources has, or that have different values. */
  differingKeys(other: Resource): string[] {
    const [own, others] = [labelsOf(this.#attributes, true), labelsOf(other.#attributes, true)];
    return [...new Set([...own.keys(), ...others.keys()])].filter((key) => own.get(key) !== others.get(key));
  }

  /** The labels of a data point of this resource. */
  labelsOf(attributes: readonly KeyValue[]): Map<string, string> {
    const labels = labelsOf(attributes, this.#keepsNames);
    for (const [name, value] of this.#promoted)
      if (labels.get(name) !== value) setOwnLabel(labels, name, value);
    return this.#withTarget(labels);
  }

  #withTarget(labels: Map<string, string>): Map<string, string> {
    if (this.#job !== "") setOwnLabel(labels, "job", this.#job);
    setOwnLabel(labels, "instance", this.#instance);
    return labels;
  }
}
