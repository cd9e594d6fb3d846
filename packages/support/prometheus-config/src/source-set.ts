import type { Clock } from "@mon/base";
import { TargetDiscovery, type TargetGroup, type TargetSource } from "@mon/hostmgr/targets";
import type { TargetSourceConfig } from "@mon/hostmgr-node/targets";
import type { TargetOrigins } from "./target-origins.ts";

/** The dependencies of a {@link SourceSet}. */
export interface SourceSetDeps {
  readonly createSource: (config: TargetSourceConfig) => TargetSource;
  readonly clock: Clock;
  /** Called when the targets or the problems of a source have changed. */
  readonly onChange: () => void;
}

/** One owner's use of a source. */
interface Subscription {
  readonly kind: string;
  readonly discovery: TargetDiscovery;
  /** The groups of the source that this one has replaced. They apply until its first result. */
  inherited: readonly TargetGroup[];
}

/** Runs the sources of several owners, such as jobs. Owners with equal settings share a source, and it keeps running over a reload. */
export class SourceSet {
  readonly #deps: SourceSetDeps;
  /** The running sources, by their configuration as JSON. */
  #running = new Map<string, TargetDiscovery>();
  #subscriptions = new Map<string, readonly Subscription[]>();
  #stopping: Promise<unknown> = Promise.resolve();

  constructor(deps: SourceSetDeps) {
    this.#deps = deps;
  }

  /** Whether some source has neither succeeded nor failed yet. */
  get isPending(): boolean {
    return [...this.#running.values()].some(({ status }) => status.state === "pending");
  }

  /** Starts the sources that are new, and stops those that no owner has any longer. */
  configure(owners: ReadonlyMap<string, Pick<TargetOrigins, "sources">>): void {
    const { createSource, clock, onChange } = this.#deps;
    const running = new Map<string, TargetDiscovery>();
    const subscriptions = new Map<string, Subscription[]>();
    for (const [owner, { sources }] of owners) {
      const before = this.#subscriptions.get(owner) ?? [];
      const subscribe = (config: TargetSourceConfig, i: number): Subscription => {
        const key = JSON.stringify(config);
        const discovery =
          running.get(key) ??
          this.#running.get(key) ??
          new TargetDiscovery(createSource(config), { clock, onChange });
        running.set(key, discovery);
        const previous = before.find((each) => each.discovery === discovery) ?? before[i];
        return {
          kind: config.kind,
          discovery,
          inherited: previous?.kind === config.kind ? currentGroups(previous) : [],
        };
      };
      subscriptions.set(owner, sources.map(subscribe));
    }
    const stops = [...this.#running].flatMap(([key, discovery]) =>
      running.has(key) ? [] : discovery.stop(),
    );
    this.#stopping = Promise.all([this.#stopping, ...stops]).then(() => undefined);
    this.#running = running;
    this.#subscriptions = subscriptions;
    for (const discovery of running.values()) discovery.start();
  }

  /** Returns the groups that an owner's sources have discovered. */
  groupsOf(owner: string): TargetGroup[] {
    return (this.#subscriptions.get(owner) ?? []).flatMap(currentGroups);
  }

  /** Returns whether all of an owner's sources are up. */
  isComplete(owner: string): boolean {
    return (this.#subscriptions.get(owner) ?? []).every(({ discovery }) => discovery.status.state === "up");
  }

  /** Returns a sentence for each of an owner's sources that fails. */
  problemsOf(owner: string): string[] {
    return (this.#subscriptions.get(owner) ?? []).flatMap(({ kind, discovery: { status } }) =>
      status.state === "failing"
        ? [`${kind} discovery fails and keeps its last targets: ${status.error}`]
        : [],
    );
  }

  async stop(): Promise<void> {
    this.configure(new Map());
    await this.#stopping;
  }
}

function currentGroups(subscription: Subscription): readonly TargetGroup[] {
  const { groups, status } = subscription.discovery;
  if (status.state === "up" || groups.length > 0) subscription.inherited = [];
  return groups.length > 0 ? groups : subscription.inherited;
}
