import type { VNode } from "preact";
import { useId, useMemo } from "preact/hooks";
import { type Fleet, type FleetHost, type FleetUsage, needsAttention, RESOURCES } from "../hosts/fleet.ts";
import { GroupSelect } from "../hosts/group-select.tsx";
import { grouped, labelTerm } from "../hosts/host-selection.ts";
import { useRoute } from "../shell/router.ts";
import { Badge } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { MapCells } from "./map-cells.tsx";
import { type Colouring, defaultGroupLabel, GROUPS_MAX, shadingOf } from "./map-shades.ts";
import type { Wording } from "./problems.ts";
import { useWording } from "./use-wording.ts";

interface MapGroup {
  readonly title: string;
  /** The search that lists its hosts. */
  readonly search: string;
  readonly hosts: readonly FleetHost[];
}

/** In the URL, the absence of `group` chooses the default label, and this chooses none. */
const NO_GROUP = "-";
/** The distance between cells in pixels, for fleets up to a size. */
const PITCHES = [
  [200, 24],
  [1_000, 16],
  [4_000, 10],
  [Number.POSITIVE_INFINITY, 7],
] as const;

/** A cell for each host, coloured by its state or by a resource, and grouped by a label. */
export function HostMap({ fleet, usage }: { fleet: Fleet; usage: FleetUsage | undefined }): VNode {
  const wording = useWording();
  const { t, hostText, format } = wording;
  const { params, setParams } = useRoute();
  const hintId = useId();
  const colouring: Colouring = RESOURCES.find((resource) => resource === params.get("colour")) ?? "state";
  const chosen = params.get("group") ?? defaultGroupLabel(fleet);
  const label = chosen === NO_GROUP ? "" : chosen;
  const groups = useMemo(() => mapGroups(fleet, label, wording), [fleet, label, wording]);
  const shadedUsage = colouring === "state" ? undefined : usage;
  const shading = useMemo(
    () => shadingOf(colouring, fleet, shadedUsage, wording),
    [colouring, fleet, shadedUsage, wording],
  );
  const byShade = useMemo(() => Map.groupBy(fleet.hosts, shading.shadeOf), [fleet, shading]);
  const [, pitchPx] = PITCHES.find(([size]) => fleet.hosts.length <= size)!;
  const colourings = [
    { value: "state" as const, label: hostText.state },
    ...RESOURCES.map((value) => ({ value, label: hostText.resources[value] })),
  ];
  const controls = (
    <>
      <Segmented
        label={t.colourBy}
        value={colouring}
        options={colourings}
        onValue={(colour) => setParams({ colour })}
      />
      <GroupSelect fleet={fleet} label={label} onLabel={(group) => setParams({ group: group || NO_GROUP })} />
    </>
  );
  return (
    <Card title={t.map} actions={controls}>
      <div class="ui-grid overview-map">
        {groups.map(({ title, search, hosts }) => {
          const troubled = hosts.filter(needsAttention).length;
          return (
            <div key={search}>
              <h3>
                <Link to="/hosts" params={{ q: search }}>
                  {title}
                </Link>
                <span class="muted">{format.count(hosts.length)}</span>
                {troubled > 0 && <Badge tone="bad">{hostText.troubled(troubled)}</Badge>}
              </h3>
              <MapCells {...{ title, hosts, usage, shading, pitchPx, hintId }} />
            </div>
          );
        })}
      </div>
      <ul class="overview-legend">
        {shading.shades
          .filter((shade) => byShade.has(shade))
          .map((shade) => (
            <li key={shade.label}>
              <span class={`overview-shade-${shade.name}`} /> {shade.label}{" "}
              <span class="muted">{hostText.count(byShade.get(shade)!.length)}</span>
            </li>
          ))}
      </ul>
      <p id={hintId} hidden>
        {t.mapHint}
      </p>
    </Card>
  );
}

/** If there are too many groups, those with unhealthy hosts are kept first, and the rest are merged. */
function mapGroups({ hosts }: Fleet, label: string, { t, hostText }: Wording): MapGroup[] {
  if (label === "") return [{ title: hostText.hosts, search: "", hosts }];
  const all = grouped(hosts, label).map(({ value, hosts: members }) => ({
    title: value || hostText.without(label),
    search: labelTerm(label, value),
    hosts: members,
  }));
  if (all.length <= GROUPS_MAX) return all;
  const byTrouble = Map.groupBy(all, (group) => group.hosts.some(needsAttention));
  const ranked = [...(byTrouble.get(true) ?? []), ...(byTrouble.get(false) ?? [])];
  const rest = ranked.splice(GROUPS_MAX - 1);
  return [
    ...ranked,
    { title: t.otherGroups(rest.length), search: "", hosts: rest.flatMap((group) => group.hosts) },
  ];
}
