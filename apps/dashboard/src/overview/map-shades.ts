import {
  type Condition,
  conditionOf,
  currentValue,
  type Fleet,
  type FleetHost,
  type FleetUsage,
  type Resource,
} from "../hosts/fleet.ts";
import type { Wording } from "./problems.ts";

export type Colouring = "state" | Resource;

/** One colour of the map. */
export interface Shade {
  /** Selects the colour in the style sheet. */
  readonly name: string;
  readonly label: string;
  /** A symbol on the cell, so that colour is not the only sign of a problem. */
  readonly mark?: "cross" | "dash" | "bang";
}

export interface Shading {
  readonly shades: readonly Shade[];
  readonly shadeOf: (host: FleetHost) => Shade;
}

/** The lower limits of the steps of a scale. The last two are the limits of a meter. */
const STEPS = [0, 0.2, 0.4, 0.6, 0.8, 0.9];
/** Labels that usually say where a host is or what it does, in the order of preference. */
const USUAL_LABELS = ["region", "datacenter", "dc", "zone", "cluster", "env", "environment", "role"];
export const GROUPS_MAX = 24;

/** The label that groups the map unless the user chooses one; empty if none divides the hosts into a few groups. */
export function defaultGroupLabel({ labelCounts }: Fleet): string {
  const fitting = [...labelCounts]
    .filter(([, count]) => count > 1 && count <= GROUPS_MAX)
    .map(([name]) => name);
  return USUAL_LABELS.find((name) => fitting.includes(name)) ?? fitting[0] ?? "";
}

export function shadingOf(
  colouring: Colouring,
  fleet: Fleet,
  usage: FleetUsage | undefined,
  wording: Wording,
): Shading {
  if (colouring === "state") return stateShading(wording);
  const valueFor = (host: FleetHost): number | undefined => currentValue(host, usage, colouring);
  // A load average has no upper limit, so its scale ends at the highest one and has no warning colours.
  const isLoad = colouring === "load";
  const end = isLoad ? fleet.hosts.reduce((highest, host) => Math.max(highest, valueFor(host) ?? 0), 1) : 1;
  const limits = isLoad ? [0, 0.25, 0.5, 0.75].map((share) => share * end) : STEPS;
  const steps = limits.map((limit, index): Shade => {
    const label = `≥ ${isLoad ? limit.toFixed(1) : `${Math.round(limit * 100)} %`}`;
    if (index < 4) return { name: `step-${index}`, label };
    return index === 4 ? { name: "warning", label, mark: "dash" } : { name: "bad", label, mark: "cross" };
  });
  const none: Shade = { name: "none", label: wording.t.noValue };
  return {
    shades: [...steps, none],
    shadeOf(host) {
      const value = valueFor(host);
      return value === undefined
        ? none
        : (steps[limits.findLastIndex((limit) => value >= limit)] ?? steps[0]!);
    },
  };
}

function stateShading({ hostText }: Wording): Shading {
  const { states } = hostText;
  const byState: Partial<Record<Condition, Shade>> = {
    down: { name: "bad", label: states.down, mark: "cross" },
    critical: { name: "bad", label: states.critical, mark: "bang" },
    suspect: { name: "warning", label: states.suspect, mark: "dash" },
    degraded: { name: "warning", label: states.degraded, mark: "dash" },
    healthy: { name: "good", label: states.healthy },
    maintenance: { name: "step-1", label: states.maintenance },
  };
  const unknown: Shade = { name: "none", label: states.registered };
  return {
    shades: [...Object.values(byState), unknown],
    shadeOf: (host) => byState[conditionOf(host)] ?? unknown,
  };
}
