import type { QuerySource, QueryView } from "@mon/query";
import { allTime, type TimeRange } from "@mon/store";
import { distinctReasons, type LossLedger } from "@mon/store/internal";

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

/** The members that a reporting view has only if the wrapped view has them. */
type Conditional =
  | "select"
  | "targets"
  | "snapshot"
  | "shares"
  | "labelValues"
  | "labelCounts"
  | "nextSampleMs"
  | "askChanges";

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
    get changes() {
      return view.changes;
    },
    isLatestCostly: view.isLatestCostly,
    selectsFlags: view.selectsFlags,
    lossIds: ledger.ofData.map(({ id }) => id),
    noteLosses: (range) => void noted({ range }),
    series: (selector) => view.series(noted(selector)),
    metrics: (selector) => view.metrics(noted(selector)),
    read(request) {
      noted({ range: request, hostIds: [request.hostId] });
      return view.read(request);
    },
    latest: view.latest.bind(view),
    hosts: view.hosts.bind(view),
    hostsPage: view.hostsPage.bind(view),
    ...(view.select && { select: (selector) => view.select!(noted(selector)) }),
    ...(view.targets && { targets: (selector) => view.targets!(noted(selector)) }),
    ...(view.labelValues && { labelValues: (label, selector) => view.labelValues!(label, noted(selector)) }),
    ...(view.snapshot && { snapshot: (request) => view.snapshot!(noted(request)) }),
    ...(view.shares && { shares: (selections, signal) => view.shares!(selections.map(noted), signal) }),
    ...(view.labelCounts && { labelCounts: view.labelCounts.bind(view) }),
    ...(view.nextSampleMs && { nextSampleMs: view.nextSampleMs.bind(view) }),
    ...(view.askChanges && { askChanges: view.askChanges.bind(view) }),
  } satisfies Required<Omit<QueryView, Conditional>> & QueryView;
}
