import type { BrokerFigures } from "./load-figures.ts";
import type { ClusterLayout } from "./machine-loss.ts";

const resources = ["cpu", "memory", "disk"] as const;
export type Resource = (typeof resources)[number];

/** One resource of the broker that has the least of it left, after the busiest broker has died. */
export interface ResourceHeadroom {
  readonly resource: Resource;
  /** The estimated use, as a share of the limit. It may exceed 1. */
  readonly share: number;
  /** The days until the use reaches the limit: infinity if it does not grow, and undefined without a day of history. */
  readonly days: number | undefined;
}

export interface Headroom {
  /** The broker that is assumed to die; undefined if there is no other. */
  readonly withoutId: string | undefined;
  /** The resource that runs out first comes first. */
  readonly resources: readonly ResourceHeadroom[];
}

/** Slower growth than this is noise. */
const daysMax = 3_650;

/**
 * Estimates what the other brokers would use without the busiest one. They share its work equally. They also share its series and its
 * data, unless each of them has a copy already.
 *
 * @returns undefined while the load of a running broker is not known
 */
export function headroomOf(
  figures: readonly BrokerFigures[],
  { brokers, copies }: Pick<ClusterLayout, "brokers" | "copies">,
): Headroom | undefined {
  const running = figures.filter(({ nodeId }) =>
    brokers.some((broker) => broker.nodeId === nodeId && broker.isUp),
  );
  if (running.length === 0 || running.some(({ cpu }) => cpu === undefined)) return undefined;
  const busiest = running.length > 1 ? running.reduce((a, b) => (b.cpu! > a.cpu! ? b : a)) : undefined;
  const others = running.filter((broker) => broker !== busiest);
  const takesData = copies !== undefined && others.length >= copies;
  const inherited = (value = 0): number => value / others.length;
  const estimates = resources.flatMap((resource): ResourceHeadroom[] => {
    const moves = resource === "cpu" || takesData || (resource === "memory" && copies === undefined);
    const from = moves ? busiest : undefined;
    const each = others.flatMap((broker): ResourceHeadroom[] => {
      const [own, growth] = [broker[resource], broker[`${resource}Growth`]];
      if (own === undefined) return [];
      const share = own + inherited(from?.[resource === "disk" ? "storeShare" : resource]);
      if (share >= 1) return [{ resource, share, days: 0 }];
      if (growth === undefined) return [{ resource, share, days: undefined }];
      const days = (1 - share) / (growth + inherited(from?.[`${resource}Growth`]));
      return [{ resource, share, days: days > 0 && days < daysMax ? days : Number.POSITIVE_INFINITY }];
    });
    return each.sort(byUrgency).slice(0, 1);
  });
  return { withoutId: busiest?.nodeId, resources: estimates.sort(byUrgency) };
}

function byUrgency(a: ResourceHeadroom, b: ResourceHeadroom): number {
  return Math.min(a.days ?? daysMax, daysMax) - Math.min(b.days ?? daysMax, daysMax) || b.share - a.share;
}
