import type { QuerySource, QueryView } from "@mon/query";
import type { TimeRange } from "@mon/store";
import { allTime, distinctReasons, type LossLedger } from "@mon/store/internal";

/** Makes every read of a source name the recorded losses in its hosts and time range (P5). */
export function reportingLosses(
  source: QuerySource,
  ledger: Pick<LossLedger, "ofData" | "reasonsIn">,
): QuerySource {
  return {
    view: () => (ledger.ofData.length === 0 ? source.view() : reportingView(source.view(), ledger)),
    ...(source.openShare && { openShare: source.openShare.bind(source) }),
  };
}

function reportingView(view: QueryView, ledger: Pick<LossLedger, "ofData" | "reasonsIn">): QueryView {
  const lost = new Set<string>();
  const noted = <
    Read extends { readonly range?: TimeRange; readonly hostIds?: readonly string[] | undefined },
  >(
    read: Read,
  ): Read => {
    const { range = allTime, hostIds } = read;
    for (const reason of ledger.reasonsIn({ range, hostIds })) lost.add(reason);
    return read;
  };
  return {
    get missing() {
      return distinctReasons([...lost, ...view.missing]);
    },
    isLatestCostly: (atMs, hostIds) => view.isLatestCostly(atMs, hostIds),
    lossIds: ledger.ofData.map(({ id }) => id),
    noteLosses: (range) => void noted({ range }),
    series: (selector) => view.series(noted(selector)),
    metrics: (selector) => view.metrics(noted(selector)),
    latest: view.latest.bind(view),
    hosts: view.hosts.bind(view),
    hostsPage: view.hostsPage.bind(view),
    select: (selector) => view.select(noted(selector)),
    targets: (selector) => view.targets(noted(selector)),
    labelValues: (label, selector) => view.labelValues(label, noted(selector)),
    snapshot: (request) => view.snapshot(noted(request)),
    ...(view.shares && { shares: (selections, signal) => view.shares!(selections.map(noted), signal) }),
    labelCounts: view.labelCounts.bind(view),
    nextSampleMs: view.nextSampleMs.bind(view),
    askChanges: view.askChanges.bind(view),
  };
}
