import { hash } from "node:crypto";
import { hostIdFromAddress } from "@mon/base/internal";
import type { KeyValue } from "@mon/proto/internal";
import { noInstance } from "@mon/store/internal";
import { hashOfText } from "./hashes.ts";
import { invalidKeyOf, labelsOf, setOwnLabel, sortedLabels, textOf } from "./labels.ts";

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

/** A resource with one of these attributes has its own host, pod or process. */
const placeKeys: readonly string[] = [
  "host.name",
  "host.id",
  "process.pid",
  "container.id",
  "k8s.pod.name",
  "k8s.pod.uid",
];

/** How resources are read. */
export interface ResourceOptions {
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
  readonly hasInstanceId: boolean;
  /** Whether the replicas of a service may all have this resource, because it names no instance, host, pod or process. */
  readonly isAnonymous: boolean;
  /** Whether one of OpenTelemetry's SDKs has described the resource. */
  readonly isSdk: boolean;
  /** The value of the label `otel_resource`, which stands for the attributes that are no labels. It is empty if none is needed. */
  readonly digest: string;
  /** The key of an attribute that is not UTF-8, and that the host or the labels of every series depend on. */
  readonly invalidKey: string | undefined;
  /** The key of an attribute that is not UTF-8, and is therefore missing from `target_info`. */
  readonly omittedKey: string | undefined;
  /** A hash of each attribute. */
  readonly hashesByKey: ReadonlyMap<string, number>;
  /** A hash of all attributes, in any order. */
  readonly hash: number;
  /** Equal for resources that have the same `target_info`. */
  readonly infoKey: string;
  readonly #keepsNames: boolean;
  readonly #job: string;
  readonly #instance: string;
  readonly #promoted: ReadonlyMap<string, string>;

  constructor(attributes: readonly KeyValue[], options: ResourceOptions) {
    const { keepsNames } = options;
    this.#keepsNames = keepsNames;
    const textOfKey = (key: string): string =>
      textOf(attributes.find((attribute) => attribute.key === key)?.value);
    const instanceId = textOfKey("service.instance.id");
    const hostKey = textOfKey("host.name") === "" ? "host.id" : "host.name";
    const host = textOfKey(hostKey);
    this.hasInstanceId = instanceId !== "";
    this.#job = [textOfKey("service.namespace"), textOfKey("service.name")]
      .filter((part) => part !== "")
      .join("/");
    // Without the host, one service on many hosts would be one series.
    this.#instance = instanceId || host || noInstance;
    const hostIds = [host, instanceId, this.#job].map((name) => hostIdFromAddress(name));
    this.hostId = hostIds.find((id) => id !== "") ?? options.fallbackHost;
    this.isInstance = (instanceId || textOfKey("k8s.pod.name") || textOfKey("k8s.pod.uid")) !== "";
    const isPromoted = ({ key, value }: KeyValue): boolean =>
      ((instanceId === "" && identifyingKeys.has(key)) || options.promoteResourceAttributes.includes(key)) &&
      textOf(value) !== "";
    this.#promoted = labelsOf(attributes.filter(isPromoted), keepsNames);
    this.isAnonymous = !this.hasInstanceId && placeKeys.every((key) => textOfKey(key) === "");
    this.isSdk = textOfKey("telemetry.sdk.name") !== "";
    // The attributes `telemetry.*` describe the SDK, and every resource has them.
    const isUnlabelled = (one: KeyValue): boolean =>
      !(
        serviceKeys.has(one.key) ||
        one.key === hostKey ||
        one.key.startsWith("telemetry.") ||
        isPromoted(one)
      );
    this.digest = this.hasInstanceId ? "" : digestOf(attributes.filter(isUnlabelled));
    this.invalidKey = invalidKeyOf(
      attributes.filter((one) => serviceKeys.has(one.key) || one.key === hostKey || isPromoted(one)),
    );
    this.omittedKey = invalidKeyOf(attributes);
    const info = labelsOf(
      attributes.filter((one) => !serviceKeys.has(one.key) && invalidKeyOf([one]) === undefined),
      keepsNames,
    );
    this.info = info.size === 0 ? undefined : this.#withTarget(info);
    this.infoKey = JSON.stringify(sortedLabels(this.info ?? info));
    this.hashesByKey = new Map(
      attributes.map(({ key, value }) => [key, hashOfText(textOf(value), hashOfText(key))]),
    );
    this.hash = [...this.hashesByKey.values()].reduce((sum, hash) => (sum + hash) | 0, 0);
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

/** Hashes attributes in any order. The result is stored, so it must never change. */
function digestOf(attributes: readonly KeyValue[]): string {
  const texts = attributes.flatMap(({ key, value }) =>
    textOf(value) === "" ? [] : [JSON.stringify([key, textOf(value)])],
  );
  return texts.length === 0 ? "" : hash("sha256", texts.sort().join()).slice(0, 12);
}
