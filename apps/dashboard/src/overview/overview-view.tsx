import "./overview.css";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { useFleet, useFleetUsage } from "../hosts/use-fleet.ts";
import { AddHost } from "../settings/add-host/add-host.tsx";
import { useTimeRange } from "../time/use-time-range.ts";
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
  const { t, hostText, format } = useWording();
  const time = useTimeRange();
  const hosts = useFleet();
  const usage = useFleetUsage(hosts.data !== undefined);
  // The commands stay when the first host arrives, because they may hold a token that is shown only once.
  const wasEmpty = useRef(false);
  wasEmpty.current ||= hosts.data?.fleet.total === 0;
  return (
    <>
      <PageHeader
        title={t.overview}
        description={usage.data?.isMean && t.pastRange(format.interval(time.interval()))}
        actions={
          hosts.data?.fleet.total !== 0 && (
            <ButtonLink icon="changes" to="/changes">
              {hostText.whatChanged}
            </ButtonLink>
          )
        }
      />
      <HealthSummary hosts={hosts.data} usage={usage.data} />
      {wasEmpty.current && <AddHost isFirst />}
      <Loaded query={hosts}>
        {({ fleet }) =>
          fleet.total > 0 && (
            <>
              <HostMap fleet={fleet} usage={usage.data} />
              <TopHosts fleet={fleet} usage={usage} />
              <Timeline isWanted={!usage.isLoading} />
            </>
          )
        }
      </Loaded>
    </>
  );
}
