import "./overview.css";
import type { VNode } from "preact";
import { useFleet, useFleetUsage } from "../hosts/use-fleet.ts";
import { usePageTools } from "../shell/page-context.ts";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded } from "../ui/states.tsx";
import { HealthSummary } from "./health-summary.tsx";
import { HostMap } from "./host-map.tsx";
import { Timeline } from "./timeline.tsx";
import { TopHosts } from "./top-hosts.tsx";
import { useWording } from "./use-wording.ts";
import { Welcome } from "./welcome.tsx";

/** The view at `#/`. */
export function OverviewView(): VNode {
  const { t } = useWording();
  const { connection } = usePageTools();
  const hosts = useFleet();
  const usage = useFleetUsage(hosts.data !== undefined);
  return (
    <>
      <PageHeader title={t.overview} />
      <HealthSummary hosts={hosts.data} usage={usage.data} />
      <Loaded query={hosts}>
        {({ fleet }) =>
          fleet.total === 0 ? (
            <Welcome origin={connection.baseUrl} />
          ) : (
            <>
              <HostMap fleet={fleet} usage={usage.data} />
              <TopHosts fleet={fleet} usage={usage} />
              <Timeline />
            </>
          )
        }
      </Loaded>
    </>
  );
}
