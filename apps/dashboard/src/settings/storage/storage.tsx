import { type GetUsageResponse, type Usage, UsageOrder, UsageService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/use-query.ts";
import { useClient } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { useBrokerStatus } from "../../shell/broker-state.tsx";
import { pathOf } from "../../shell/route.ts";
import { useRoute } from "../../shell/router.ts";
import type { Interval } from "../../time/time-range.ts";
import { useTimeRange } from "../../time/use-time-range.ts";
import { Button, ButtonLink } from "../../ui/button.tsx";
import { Card } from "../../ui/card.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Link } from "../../ui/link.tsx";
import { Meter } from "../../ui/meter.tsx";
import { EmptyState, Loaded, PartialResult } from "../../ui/states.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { Segmented } from "../../ui/tabs.tsx";
import { DIMENSIONS, type Dimension, drillDown, RULES_HOST } from "./drill-down.ts";
import { Forecast } from "./forecast.tsx";
import { messages } from "./messages.ts";
import { StoreSummary } from "./store-summary.tsx";

const SORTS = ["bytes", "series", "rate"] as const;
const ORDERS = { bytes: UsageOrder.BYTES, series: UsageOrder.SERIES, rate: UsageOrder.RATE } as const;
const ROWS = { first: 15, all: 200, grown: 10 } as const;
/** The broker reads all of its indexes for each request. */
const INTERVAL_MS = 60_000;

/** What fills the storage, and what has grown. The URL has the grouping (`by`), the filter (`match`) the order (`sort`) and what is compared (`compare`). */
export function Storage(): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const { status } = useBrokerStatus();
  const client = useClient(UsageService);
  const [limit, setLimit] = useState<number>(ROWS.first);
  const dimension = DIMENSIONS.find((each) => each === params.get("by")) ?? "metrics";
  const sort = SORTS.find((each) => each === params.get("sort")) ?? "bytes";
  const selector = params.get("match") ?? "";
  const request = { selector: selector.trim(), limit, order: ORDERS[sort] };
  const time = useTimeRange();
  const comparesRange = params.get("compare") === "range";
  const query = useQuery(
    JSON.stringify([request, comparesRange && time.key]),
    async (signal) => {
      const interval = comparesRange ? time.interval() : undefined;
      const times = interval && {
        beforeMs: BigInt(Math.floor(interval.startMs)),
        afterMs: BigInt(Math.floor(interval.endMs)),
      };
      return {
        usage: await client.getUsage({ ...request, ...times }, { signal, timeoutMs: INTERVAL_MS }),
        interval,
      };
    },
    {
      intervalMs: INTERVAL_MS,
      keepsPrevious: true,
      debounceMs: selector === "" ? 0 : 300,
    },
  );
  return (
    <>
      {status !== null && <StoreSummary status={status} />}
      <div class="settings-tools">
        <Segmented
          label={t.groupBy}
          value={dimension}
          options={DIMENSIONS.map((value) => ({ value, label: t.dimensions[value] }))}
          onValue={(by) => setParams({ by })}
        />
        <TextField
          type="search"
          label={t.selector}
          isLabelHidden
          placeholder={t.selectorExample}
          value={selector}
          onValue={(match) => setParams({ match: match || null })}
        />
        {selector !== "" && (
          <Button variant="quiet" onClick={() => setParams({ match: null }, { push: true })}>
            {t.clear}
          </Button>
        )}
      </div>
      <Loaded query={query}>
        {({ usage, interval }) => (
          <>
            <PartialResult warnings={usage.missing} />
            <Forecast usage={usage} />
            <div class="settings-columns" aria-busy={query.isLoading}>
              <Largest
                {...{ usage, dimension, selector, sort }}
                onMore={limit === ROWS.first ? () => setLimit(ROWS.all) : undefined}
              />
              <Grown {...{ usage, dimension, selector, interval }} />
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

interface RankingProps {
  readonly usage: GetUsageResponse;
  readonly dimension: Dimension;
  readonly selector: string;
}

function Largest({
  usage,
  dimension,
  selector,
  sort,
  onMore,
}: RankingProps & { sort: string; onMore: (() => void) | undefined }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { setParams } = useRoute();
  const { largest = [], count = 0 } = usage[dimension] ?? {};
  const totalBytes = usage.total?.bytes ?? 0;
  const figure = (value = 0): VNode => <data value={value}>{format.count(value)}</data>;
  const isByLabel = dimension === "labels";
  const numeric = { isNumeric: true, sorts: "descending" } as const;
  const columns: Column<Usage>[] = [
    useNameColumn(dimension, selector),
    {
      id: "bytes",
      title: t.size,
      ...numeric,
      cell: ({ bytes }) => <data value={bytes}>{format.value(bytes, "bytes")}</data>,
    },
    {
      id: "share",
      title: t.share,
      width: "22%",
      shownFrom: "tablet",
      cell: ({ bytes }) => <Meter ratio={bytes / totalBytes} limits={null} />,
    },
    // The broker orders labels by their distinct values.
    {
      id: "series",
      title: isByLabel ? t.values : t.series,
      ...numeric,
      cell: ({ series, values = series }) => figure(values?.stored),
    },
    {
      id: "rate",
      title: t.rate,
      ...numeric,
      shownFrom: "tablet",
      cell: ({ samplesPerSecond }) => format.value(samplesPerSecond),
    },
  ];
  if (dimension === "metrics" || dimension === "hosts")
    columns.push({
      id: "open",
      title: t.actions,
      isTitleHidden: true,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ name }) => <OpenLink dimension={dimension} name={name} />,
    });
  const total = t.total(format.value(totalBytes, "bytes"), format.count(usage.total?.series?.stored ?? 0));
  return (
    <Card
      title={t.largest[dimension]}
      description={isByLabel ? `${total} ${t.labelsOverlap}` : total}
      isFlush
    >
      <Table
        label={t.largest[dimension]}
        columns={columns}
        rows={largest}
        rowKey={({ name }) => name}
        sort={{ column: sort, isDescending: true }}
        onSort={({ column }) => setParams({ sort: column })}
        empty={<EmptyState title={t.nothing}>{selector !== "" && t.nothingMatches}</EmptyState>}
      />
      {onMore !== undefined && count > largest.length && (
        <div class="settings-more">
          <Button variant="quiet" isSmall onClick={onMore}>
            {t.more(largest.length, format.count(count))}
          </Button>
        </div>
      )}
    </Card>
  );
}

function Grown({
  usage,
  dimension,
  selector,
  interval,
}: RankingProps & { interval: Interval | undefined }): VNode {
  const { params, setParams } = useRoute();
  const t = useMessages(messages);
  const format = useFormat();
  const countsOf = ({ series, values = series }: Usage) => values ?? { today: 0, yesterday: 0 };
  const columns: Column<Usage>[] = [
    useNameColumn(dimension, selector),
    { id: "before", title: t.before, isNumeric: true, cell: (row) => format.count(countsOf(row).yesterday) },
    {
      id: "added",
      title: t.added,
      isNumeric: true,
      cell: (row) => `+${format.count(countsOf(row).today - countsOf(row).yesterday)}`,
    },
  ];
  const description =
    interval === undefined
      ? t.grownHelp[dimension === "labels" ? "values" : "series"]
      : t.compared(format.dateTime(interval.startMs), format.dateTime(interval.endMs));
  const choice = (
    <Segmented
      label={t.compare}
      value={params.get("compare") === "range" ? "range" : "days"}
      options={[
        { value: "days", label: t.compareDays },
        { value: "range", label: t.compareRange },
      ]}
      onValue={(value) => setParams({ compare: value === "range" ? value : null })}
    />
  );
  return (
    <Card title={t.grown} description={description} actions={choice} isFlush>
      <Table
        label={t.grown}
        columns={columns}
        rows={usage[dimension]?.grown.slice(0, ROWS.grown) ?? []}
        rowKey={({ name }) => name}
        empty={<EmptyState title={t.nothingGrew} />}
      />
    </Card>
  );
}

function useNameColumn(dimension: Dimension, selector: string): Column<Usage> {
  const t = useMessages(messages);
  const cell = ({ name }: Usage): VNode | string =>
    name === RULES_HOST || name === "" ? (
      name || t.noJob
    ) : (
      <Link
        class="settings-name"
        to="/settings/storage"
        params={drillDown(dimension, name, selector)}
        title={t.breakDown(name)}
      >
        {name}
      </Link>
    );
  return { id: "name", title: t.dimensions[dimension], isRowHeader: true, cell };
}

function OpenLink({ dimension, name }: { dimension: Dimension; name: string }): VNode | null {
  const label = useMessages(messages).open(name);
  if (name === RULES_HOST) return null;
  const destination =
    dimension === "hosts" ? { to: pathOf("hosts", name) } : { to: "/explore", params: { metric: name } };
  return (
    <ButtonLink
      variant="quiet"
      isSmall
      icon={dimension === "hosts" ? "hosts" : "explore"}
      aria-label={label}
      title={label}
      {...destination}
    />
  );
}
