import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Button, ButtonLink } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, ErrorState, Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { VirtualTable } from "../ui/virtual-table.tsx";
import type { FleetHost, FleetUsage } from "./fleet.ts";
import { HostCharts } from "./host-charts.tsx";
import { groupRow, type HostListRow, hostColumns } from "./host-columns.tsx";
import type { FleetDetails } from "./host-details.ts";
import { HostFilters } from "./host-filters.tsx";
import {
  COMPARED_MAX,
  filterFrom,
  grouped,
  listFrom,
  matcherOf,
  showsSystem,
  sorted,
  sortFrom,
  sortText,
} from "./host-selection.ts";
import { messages } from "./messages.ts";
import { Scans } from "./scans.tsx";
import { useFleet, useFleetDetails, useFleetUsage } from "./use-fleet.ts";

/** The view at `#/hosts`. The browser has all hosts, so searching and sorting need no request. */
export function HostList(): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const time = useTimeRange();
  const { params, setParams } = useRoute();
  const status = useFleet();
  const usage = useFleetUsage(status.data !== undefined);
  const details = useFleetDetails(usage.data === undefined ? null : "");
  const failed = [usage, details].find(({ data, error }) => data === undefined && error !== undefined);
  const all = status.data?.fleet.hosts;
  const filter = filterFrom(params);
  const filterKey = JSON.stringify(filter);
  const matching = useMemo(() => all?.filter(matcherOf(filter)) ?? [], [all, filterKey]);
  const compared = listFrom(params.get("compare")).slice(-COMPARED_MAX);
  const count =
    all && (matching.length < all.length ? t.countOf(matching.length, all.length) : t.count(all.length));
  const addHost = usePermissions().mayAdminister && (
    <ButtonLink to="/settings/add-host" icon="add">
      {t.addHost}
    </ButtonLink>
  );
  return (
    <>
      <PageHeader
        title={t.hosts}
        badges={
          <span class="muted hosts-count" role="status">
            {count}
          </span>
        }
        description={usage.data?.isMean && t.means(format.interval(time.interval()))}
        actions={
          <>
            <ButtonLink to="/targets">{t.targets}</ButtonLink>
            {addHost}
          </>
        }
      />
      <Loaded query={status}>
        {({ fleet }) => (
          <>
            {fleet.total > fleet.hosts.length && <Notice>{t.cut(fleet.hosts.length, fleet.total)}</Notice>}
            {failed !== undefined && <ErrorState error={failed.error!} onRetry={failed.reload} />}
            <PartialResult warnings={usage.data?.missing ?? []} />
            {fleet.total > 0 && <HostFilters fleet={fleet} filter={filter} />}
            <Card isFlush class={compared.length > 0 ? "hosts-list is-short" : "hosts-list"}>
              {fleet.total === 0 ? (
                <EmptyState icon="hosts" title={t.noHosts} />
              ) : (
                <HostTable
                  hosts={matching}
                  usage={usage.data}
                  details={details.data}
                  compared={compared}
                  filterKey={filterKey}
                />
              )}
            </Card>
          </>
        )}
      </Loaded>
      {compared.length > 0 && (
        <>
          <div class="hosts-heading">
            <h2>{t.comparing(compared.join(", "))}</h2>
            <Button isSmall icon="close" onClick={() => setParams({ compare: null })}>
              {t.stopComparing}
            </Button>
          </div>
          {compared.length === COMPARED_MAX && (
            <p class="muted" role="status">
              {t.comparedMax(COMPARED_MAX)}
            </p>
          )}
          <HostCharts hostIds={compared} />
        </>
      )}
      <Scans />
    </>
  );
}

interface HostTableProps {
  readonly hosts: readonly FleetHost[];
  readonly usage: FleetUsage | undefined;
  readonly details: FleetDetails | undefined;
  readonly compared: readonly string[];
  readonly filterKey: string;
}

function HostTable({ hosts, usage, details, compared, filterKey }: HostTableProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { params, setParams } = useRoute();
  const sort = sortFrom(params.get("sort"));
  const isSystem = showsSystem(params);
  const groupLabel = params.get("group") ?? "";
  const rows = useMemo((): readonly HostListRow[] => {
    const ordered = sorted(hosts, usage, sort, details);
    if (groupLabel === "") return ordered;
    return grouped(ordered, groupLabel).flatMap((group) => [groupRow(group, usage), ...group.hosts]);
  }, [hosts, usage, details, sortText(sort), groupLabel]);
  const onCompare = (key: string): void => {
    const next = compared.includes(key) ? compared.filter((each) => each !== key) : [...compared, key];
    setParams({ compare: next.join(",") });
  };
  const showAll = (
    <Button onClick={() => setParams({ q: null, state: null, source: null, maintenance: null, ids: null })}>
      {t.showAll}
    </Button>
  );
  return (
    <VirtualTable
      label={t.hosts}
      columns={hostColumns({
        t,
        format,
        usage,
        details,
        isSystem,
        groupLabel,
        sortColumn: sort.column,
        compared,
        onCompare,
      })}
      count={rows.length}
      rowAt={(index) => rows[index]}
      rowKey={(row) => ("key" in row ? row.key : `=${row.value}`)}
      sort={sort}
      onSort={(next) => setParams({ sort: sortText(next), columns: isSystem ? "system" : null })}
      resetKey={`${filterKey} ${sortText(sort)} ${groupLabel}`}
      empty={<EmptyState icon="search" title={t.noMatch} action={showAll} />}
    />
  );
}
