import type { TargetGroup } from "@mon/hostmgr/targets";
import type { KubernetesMetadata } from "../source-config.ts";
import type { Reflector } from "./reflector.ts";
import type { Resource, TargetResource } from "./resource.ts";

/** A related object that a group was built from. It is undefined if the object did not exist. */
type Dependency = readonly [reflector: Reflector, key: string, object: object | undefined];

/** Builds the groups of one namespace, or of all. A group is built again only if one of the objects that it has read changes. */
export class GroupCache {
  readonly #resource: TargetResource;
  readonly #reflectors: ReadonlyMap<Resource, Reflector>;
  readonly #attached: readonly KubernetesMetadata[];
  readonly #built = new WeakMap<object, { group: TargetGroup; dependencies: Dependency[] }>();

  /** @param reflectors - those of `resource` and of its related resources */
  constructor(
    resource: TargetResource,
    reflectors: ReadonlyMap<Resource, Reflector>,
    attached: readonly KubernetesMetadata[],
  ) {
    this.#resource = resource;
    this.#reflectors = reflectors;
    this.#attached = attached;
  }

  /** Returns undefined until every resource has been listed, because targets with missing labels would write other series. */
  groups(): TargetGroup[] | undefined {
    if ([...this.#reflectors.values()].some(({ objects }) => objects === undefined)) return undefined;
    return Array.from(this.#reflectors.get(this.#resource)!.objects!, ([key, object]) =>
      this.#groupOf(key, object),
    );
  }

  #groupOf(id: string, object: object): TargetGroup {
    const built = this.#built.get(object);
    if (built?.dependencies.every(([{ objects }, key, related]) => objects?.get(key) === related))
      return built.group;
    const dependencies: Dependency[] = [];
    const get = <T extends object>(resource: Resource<T>, key: string): T | undefined => {
      const reflector = this.#reflectors.get(resource);
      const related = reflector?.objects?.get(key);
      if (reflector !== undefined) dependencies.push([reflector, key, related]);
      // A reflector holds what its resource has decoded.
      return related as T | undefined;
    };
    const group = { id, ...this.#resource.group(object, { attached: this.#attached, get }) };
    this.#built.set(object, { group, dependencies });
    return group;
  }
}
