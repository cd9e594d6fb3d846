import type { Clock } from "@mon/base/internal";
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
  /** The groups of the source that this one has replaced. Each applies until this one reports it too, or first succeeds. */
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
      const current = sources.map((config) => {
        const key = JSON.stringify(config);
        const discovery =
          running.get(key) ??
          this.#running.get(key) ??
          new TargetDiscovery(createSource(config), { clock, onChange });
        running.set(key, discovery);
        return { kind: config.kind, discovery };
      });
      subscriptions.set(owner, resubscribe(this.#subscriptions.get(owner) ?? [], current));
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

/** Keeps the subscriptions of unchanged sources. Each new source inherits from the next removed one of its kind. */
function resubscribe(
  before: readonly Subscription[],
  sources: readonly Omit<Subscription, "inherited">[],
): Subscription[] {
  const removed = Map.groupBy(
    before.filter((old) => !sources.some(({ discovery }) => discovery === old.discovery)),
    ({ kind }) => kind,
  );
  return sources.map((source) => {
    const unchanged = before.find(({ discovery }) => discovery === source.discovery);
    if (unchanged !== undefined) return unchanged;
    const replaced = removed.get(source.kind)?.shift();
    return { ...source, inherited: replaced === undefined ? [] : currentGroups(replaced) };
  });
}

function currentGroups(subscription: Subscription): readonly TargetGroup[] {
  const { groups, status } = subscription.discovery;
  if (status.state === "up") subscription.inherited = [];
  if (subscription.inherited.length === 0) return groups;
  // A source can fail in part, for example for one of its files.
  const reported = new Set(groups.map(({ id }) => id));
  subscription.inherited = subscription.inherited.filter(({ id }) => !reported.has(id));
  return [...groups, ...subscription.inherited];
}
