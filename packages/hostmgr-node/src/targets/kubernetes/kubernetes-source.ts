import { setMaxListeners } from "node:events";
import type { Clock, Timer } from "@mon/base/internal";
import type { TargetSink, TargetSource } from "@mon/hostmgr/targets";
import type { KubernetesMetadata, KubernetesRole, KubernetesSourceConfig } from "../source-config.ts";
import { errorSummary } from "../source-parts.ts";
import { apiEndpointOf, namespacesOf, type PodEnvironment } from "./cluster-access.ts";
import { endpointSlices, endpoints } from "./endpoints.ts";
import { GroupCache } from "./group-cache.ts";
import { ingresses } from "./ingress.ts";
import { namespaces } from "./namespace.ts";
import { nodes } from "./node.ts";
import { jobs, pods, replicaSets } from "./pod.ts";
import { Reflector } from "./reflector.ts";
import type { Resource, TargetResource } from "./resource.ts";
import { services } from "./service.ts";

interface Role {
  readonly resource: TargetResource;
  /** The resources that are always watched with it. */
  readonly joined: readonly Resource[];
  /** The resources that are watched for `attach_metadata`. */
  readonly attachable: Partial<Record<KubernetesMetadata, Resource>>;
}

const podMetadata = { node: nodes, namespace: namespaces, deployment: replicaSets, cronjob: jobs };
const roles: Readonly<Record<KubernetesRole, Role>> = {
  node: { resource: nodes, joined: [], attachable: {} },
  pod: { resource: pods, joined: [], attachable: podMetadata },
  service: { resource: services, joined: [], attachable: { namespace: namespaces } },
  ingress: { resource: ingresses, joined: [], attachable: { namespace: namespaces } },
  endpoints: { resource: endpoints, joined: [services, pods], attachable: podMetadata },
  endpointslice: { resource: endpointSlices, joined: [services, pods], attachable: podMetadata },
};

/** Creates the source of `kubernetes_sd_configs`. A namespace that cannot be read does not affect the others. */
export function kubernetesSource(
  config: KubernetesSourceConfig,
  options: PodEnvironment & { readonly clock: Clock },
): TargetSource {
  const { clock } = options;
  const { attachMetadata = [], selectors = [] } = config;
  const role = roles[config.role];
  const resources = [
    role.resource,
    ...role.joined,
    ...attachMetadata.flatMap((name) => role.attachable[name] ?? []),
  ];
  return {
    async run(sink, stopped) {
      // Each reflector listens to the signal, and Node warns about more than ten listeners.
      const signal = AbortSignal.any([stopped]);
      setMaxListeners(0, signal);
      const reflectors = new Map<string, Reflector>();
      let timer: Timer | undefined;
      const onChange = (): void => {
        timer ??= clock.setTimeout(
          () => {
            timer = undefined;
            report(caches, [...reflectors.values()], sink);
          },
          batchDelayMs([...reflectors.values()]),
        );
      };
      const reflectorOf = (resource: Resource, scope: string): Reflector => {
        const namespace = resource.isClusterScoped ? "" : scope;
        const key = `${namespace}/${resource.plural}`;
        const selector = selectors.find((each) => each.role === resource.role);
        const endpoint = () => apiEndpointOf(config, options, signal);
        const reflector =
          reflectors.get(key) ?? new Reflector({ resource, namespace, selector, clock, endpoint, onChange });
        reflectors.set(key, reflector);
        return reflector;
      };
      const scopes = role.resource.isClusterScoped ? [""] : await namespacesOf(config, options);
      const caches = scopes.map((scope) => {
        const watched = new Map(resources.map((resource) => [resource, reflectorOf(resource, scope)]));
        return new GroupCache(role.resource, watched, attachMetadata);
      });
      await Promise.allSettled([...reflectors.values()].map((reflector) => reflector.run(signal)));
      timer?.cancel();
    },
  };
}

function report(caches: readonly GroupCache[], reflectors: readonly Reflector[], sink: TargetSink): void {
  const failure = errorSummary(reflectors.flatMap(({ error }) => error || []));
  const listed = caches.map((cache) => cache.groups()).filter((groups) => groups !== undefined);
  // The source stays pending until its targets are complete, or it can say why they are not.
  if (listed.length === caches.length || failure !== "") sink.update(listed.flat(), failure);
}

/** Each report visits all objects, so changes are collected for longer in a larger cluster: up to Prometheus's 5 s. */
function batchDelayMs(reflectors: readonly Reflector[]): number {
  const objectCount = reflectors.reduce((count, { objects }) => count + (objects?.size ?? 0), 0);
  return Math.min(100 + objectCount / 10, 5_000);
}
