import "./overview.css";
import type { VNode } from "preact";
import { useFleet, useFleetUsage } from "../hosts/use-fleet.ts";
import { AddHost } from "../settings/add-host/add-host.tsx";
import { ButtonLink } from "../ui/button.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded } from "../ui/states.tsx";
import { HealthSummary } from "./health-summary.tsx";
import { HostMap } from "./host-map.tsx";
import { Timeline } from "./timeline.tsx";
import { TopHosts } from "./top-hosts.tsx";
import { useWording } from "./use-wording.ts";

/** The view at `#/`. */
export function OverviewView(): VNode {
  const { t, hostText } = useWording();
  const hosts = useFleet();
  const usage = useFleetUsage(hosts.data !== undefined);
  return (
    <>
      <PageHeader
        title={t.overview}
        actions={
          hosts.data?.fleet.total !== 0 && (
            <ButtonLink icon="changes" to="/changes">
              {hostText.whatChanged}
            </ButtonLink>
          )
        }
      />
      <HealthSummary hosts={hosts.data} usage={usage.data} />
      <Loaded query={hosts}>
        {({ fleet }) =>
          fleet.total === 0 ? (
            <AddHost isFirst />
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
