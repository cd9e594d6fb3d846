import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { Query } from "../api/use-query.ts";
import { currentValue, type Fleet, type FleetUsage } from "../hosts/fleet.ts";
import { sorted } from "../hosts/host-selection.ts";
import { pathOf } from "../shell/route.ts";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Meter } from "../ui/meter.tsx";
import { Loaded, PartialResult } from "../ui/states.tsx";
import { useWording } from "./use-wording.ts";

const TOP_RESOURCES = ["cpu", "memory", "disk"] as const;
const TOP_COUNT = 5;

/** The five hosts with the highest use of each resource. */
export function TopHosts({ fleet, usage }: { fleet: Fleet; usage: Query<FleetUsage> }): VNode {
  const { t, hostText } = useWording();
  return (
    <>
      <PartialResult warnings={usage.data?.missing ?? []} />
      <div class="overview-tops">
        {TOP_RESOURCES.map((resource) => (
          <Card
            key={resource}
            title={t.top[resource]}
            actions={
              <Link
                to="/hosts"
                params={{ sort: resource }}
                aria-label={t.showAllBy(hostText.resources[resource])}
              >
                {t.showAll}
              </Link>
            }
          >
            <Loaded query={usage}>
              {(data) => <TopList fleet={fleet} usage={data} resource={resource} />}
            </Loaded>
          </Card>
        ))}
      </div>
    </>
  );
}

interface TopListProps {
  readonly fleet: Fleet;
  readonly usage: FleetUsage;
  readonly resource: (typeof TOP_RESOURCES)[number];
}

function TopList({ fleet, usage, resource }: TopListProps): VNode {
  const { t } = useWording();
  const top = useMemo(
    () =>
      sorted(fleet.hosts, usage, { column: resource, isDescending: true })
        .slice(0, TOP_COUNT)
        .filter((host) => currentValue(host, usage, resource) !== undefined),
    [fleet, usage, resource],
  );
  if (top.length === 0) return <p class="muted">{t.noValues}</p>;
  return (
    <ol class="overview-top">
      {top.map((host) => (
        <li key={host.key}>
          <span>
            <Link to={pathOf("hosts", host.key)}>{host.key}</Link>{" "}
            {resource === "disk" && <span class="muted">{usage.byHost.get(host.key)?.mountPoint}</span>}
          </span>
          <Meter ratio={currentValue(host, usage, resource)} />
        </li>
      ))}
    </ol>
  );
}
