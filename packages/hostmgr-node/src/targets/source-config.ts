import type { HttpClientConfig } from "@mon/config-file/internal";

/** Describes a source, like an entry of a `*_sd_configs` list. It is plain data, and may contain secrets. The defaults are Prometheus's. */
export type TargetSourceConfig =
  | FileSourceConfig
  | HttpSourceConfig
  | DnsSourceConfig
  | ConsulSourceConfig
  | KubernetesSourceConfig
  | DockerSourceConfig
  | SwarmSourceConfig;

/** Reads groups of targets from JSON or YAML files, and again when they change. */
export interface FileSourceConfig {
  readonly kind: "file";
  /** Paths whose last segment may be a glob pattern. */
  readonly files: readonly string[];
  /** How often to check for changes that the file system does not report. The default and the maximum are 5 s. */
  readonly refreshIntervalMs?: number | undefined;
}

/** Requests groups of targets as JSON. */
export interface HttpSourceConfig {
  readonly kind: "http";
  readonly url: string;
  readonly http?: HttpClientConfig | undefined;
  /** Default: 60 s. */
  readonly refreshIntervalMs?: number | undefined;
}

/** Finds a target for each DNS record. */
export interface DnsSourceConfig {
  readonly kind: "dns";
  readonly names: readonly string[];
  /** Default: `SRV`. */
  readonly type?: "SRV" | "A" | "AAAA" | "MX" | "NS" | undefined;
  /** Required for all types except `SRV`. */
  readonly port?: number | undefined;
  /** Default: 30 s. */
  readonly refreshIntervalMs?: number | undefined;
}

/** Finds a target for each instance of a service in Consul's catalog. */
export interface ConsulSourceConfig {
  readonly kind: "consul";
  /** An `http`, `https` or `unix` URL, without `/v1`. */
  readonly server: string;
  /** Default: the variable `CONSUL_HTTP_TOKEN`, or the file that `CONSUL_HTTP_TOKEN_FILE` names. */
  readonly token?: string | undefined;
  /** Default: the server's datacenter. */
  readonly datacenter?: string | undefined;
  readonly namespace?: string | undefined;
  readonly partition?: string | undefined;
  /** Default: all services. */
  readonly services?: readonly string[] | undefined;
  /** An instance must have all of these tags. */
  readonly tags?: readonly string[] | undefined;
  /** An instance's node must have all of this metadata. */
  readonly nodeMeta?: Readonly<Record<string, string>> | undefined;
  /** A filter expression for the list of services. */
  readonly filter?: string | undefined;
  /** A filter expression for the instances of each service. */
  readonly healthFilter?: string | undefined;
  /** Default: a comma. */
  readonly tagSeparator?: string | undefined;
  /** Whether a server other than the leader may respond. Default: true. */
  readonly allowsStale?: boolean | undefined;
  readonly http?: HttpClientConfig | undefined;
  /** Default: 30 s. */
  readonly refreshIntervalMs?: number | undefined;
}

/** The kind of Kubernetes object that becomes targets. */
export type KubernetesRole = "node" | "pod" | "service" | "endpoints" | "endpointslice" | "ingress";

/** A related Kubernetes object whose labels or name a target can get. */
export type KubernetesMetadata = "node" | "namespace" | "deployment" | "job" | "cronjob";

/** Restricts the objects of one kind, in the syntax of `kubectl --selector` and `--field-selector`. */
export interface KubernetesSelector {
  readonly role: KubernetesRole;
  readonly label?: string | undefined;
  readonly field?: string | undefined;
}

/** Watches Kubernetes objects. Without `apiServer` and `kubeconfigFile`, it uses the service account of its pod. */
export interface KubernetesSourceConfig {
  readonly kind: "kubernetes";
  readonly role: KubernetesRole;
  readonly apiServer?: string | undefined;
  /** Applies only to `apiServer`. */
  readonly http?: HttpClientConfig | undefined;
  readonly kubeconfigFile?: string | undefined;
  /** Default: all namespaces, unless `includesOwnNamespace` is set. */
  readonly namespaces?: readonly string[] | undefined;
  readonly includesOwnNamespace?: boolean | undefined;
  readonly selectors?: readonly KubernetesSelector[] | undefined;
  readonly attachMetadata?: readonly KubernetesMetadata[] | undefined;
}

/** The settings that Docker and Swarm sources share. */
export interface DockerEngineConfig {
  /** A `unix`, `tcp`, `http` or `https` URL. */
  readonly host: string;
  /** The port of targets that expose none. Default: 80. */
  readonly port?: number | undefined;
  /** The values of the Engine API's filters, by name. */
  readonly filters?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Applies only to an `http` or `https` host. */
  readonly http?: HttpClientConfig | undefined;
  /** Default: 60 s. */
  readonly refreshIntervalMs?: number | undefined;
}

/** Finds a target for each TCP port of each container. */
export interface DockerSourceConfig extends DockerEngineConfig {
  readonly kind: "docker";
  /** The address of containers in the host's network. Default: `localhost`. */
  readonly hostNetworkingHost?: string | undefined;
  /** Whether only the first of a container's networks is used, in order of name. Default: true. */
  readonly matchesFirstNetwork?: boolean | undefined;
}

/** Finds the nodes, services or tasks of a Docker Swarm. */
export interface SwarmSourceConfig extends DockerEngineConfig {
  readonly kind: "dockerswarm";
  readonly role: "nodes" | "services" | "tasks";
}
