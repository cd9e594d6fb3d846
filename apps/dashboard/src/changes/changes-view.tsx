import { Code } from "@connectrpc/connect";
import { ChangeService } from "@mon/proto";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { useRoute } from "../shell/router.ts";
import { type Interval, resolveRange } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Button } from "../ui/button.tsx";
import { TextField } from "../ui/fields.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded, Loading, Notice } from "../ui/states.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { ChangeReport } from "./change-report.tsx";
import { messages } from "./messages.ts";
import { selectorFromText } from "./selector.ts";
import "./changes.css";

/** The broker ends a slow request by its own limit, with a better message than a deadline has. */
const TIMEOUT_MS = 120_000;

/** The view at `#/changes`. */
export function ChangesView(): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { params, setParams } = useRoute();
  const client = useClient(ChangeService);
  const examined = useExaminedWindow();
  const selector = params.get("match") ?? "";
  const grouping = params.get("group") === "metric" ? "metric" : "host";
  const [draft, setDraft] = useState(selector);
  // An ordinary effect runs after the first paint, and would erase what was typed until then.
  useLayoutEffect(() => setDraft(selector), [selector]);

  const load = (signal: AbortSignal) => {
    const { startMs, endMs } = examined.interval();
    const request = {
      startMs: BigInt(Math.floor(startMs)),
      endMs: BigInt(Math.floor(endMs)),
      selector: selectorFromText(selector),
      limit: 30,
      seriesLimit: 10,
    };
    return client.findChanges(request, { signal, timeoutMs: TIMEOUT_MS });
  };
  // The request reads every series, so it is repeated only when the user asks.
  const query = useQuery(JSON.stringify([examined.key, selector]), load, { intervalMs: null });
  const submit = (event: Event): void => {
    event.preventDefault();
    if (draft.trim() === selector) query.reload();
    else setParams({ match: draft.trim() }, { push: true });
  };
  const { data } = query;
  const description =
    data === undefined
      ? format.interval(examined.interval())
      : t.compared(
          format.interval({ startMs: Number(data.startMs), endMs: Number(data.endMs) }),
          format.duration(Number(data.startMs - data.baselineStartMs)),
        );
  return (
    <>
      <PageHeader
        title={t.title}
        parents={[{ label: t.explore, to: "/explore" }]}
        description={description}
        actions={
          params.has("start") && (
            <Button onClick={() => setParams({ start: null, end: null }, { push: true })}>
              {t.useRange}
            </Button>
          )
        }
      />
      {examined.isInvalid && <Notice tone="warning">{t.invalidWindow}</Notice>}
      <form class="changes-toolbar" onSubmit={submit}>
        <Segmented
          label={t.grouping}
          value={grouping}
          options={[
            { value: "host", label: t.byHost },
            { value: "metric", label: t.byMetric },
          ]}
          onValue={(group) => setParams({ group: group === "host" ? null : group })}
        />
        <TextField
          label={t.selector}
          isLabelHidden
          placeholder={t.selectorPlaceholder}
          value={draft}
          onValue={setDraft}
        />
        <Button type="submit">{draft.trim() === selector ? t.refresh : t.apply}</Button>
      </form>
      {query.isLoading ? (
        <Loading label={t.comparing} />
      ) : query.error?.code === Code.InvalidArgument ? (
        <Notice tone="bad" title={t.invalidRequest}>
          {query.error.rawMessage}
        </Notice>
      ) : (
        <Loaded query={query}>{(report) => <ChangeReport report={report} grouping={grouping} />}</Loaded>
      )}
    </>
  );
}

/** Returns the window from the URL's `start` and `end`, or else the page's time range. Choosing another range drops the window. */
function useExaminedWindow(): { key: string; interval: () => Interval; isInvalid: boolean } {
  const { params, setParams } = useRoute();
  const { clock } = usePageTools();
  const time = useTimeRange();
  const start = params.get("start");
  const end = params.get("end") ?? "now";
  const key = `${start} ${end}`;
  const last = useRef({ key, rangeKey: time.key });
  useLayoutEffect(() => {
    const isNewRange = last.current.key === key && last.current.rangeKey !== time.key;
    last.current = { key, rangeKey: time.key };
    if (isNewRange) setParams({ start: null, end: null });
  }, [key, time.key]);

  const own = start === null ? null : resolveRange({ from: start, to: end }, clock.now(), time.zone);
  return own === null || typeof own === "string"
    ? { key: time.key, interval: () => time.interval(), isInvalid: own !== null }
    : { key, interval: () => own, isInvalid: false };
}
