import { nextQueryTurn } from "@mon/base/node";
import { type OpenedShare, type QueryView, StoreSource } from "@mon/query";
import { selectCompleted } from "@mon/replication";
import type { SampleSelector } from "@mon/store";
import type { CompleteStore, ShareCopy } from "@mon/store/internal";

/** Returns the view from which a broker evaluates its share of a query: its own store, completed from all copies where they differ. */
export function shareView(
  store: CompleteStore,
  union: () => QueryView,
  { differing }: ShareCopy,
): OpenedShare["view"] {
  if (differing === undefined) return new StoreSource(store).view();
  const all = union();
  const copies = {
    own: (selector: SampleSelector) => store.select(selector),
    union: (selector: SampleSelector) => all.select(selector),
  };
  return {
    missing: all.missing,
    series: (selector) => all.series(selector),
    targets: (selector) => all.targets(selector),
    select: (selector) => selectCompleted(copies, differing, selector, () => nextQueryTurn(selector.signal)),
  };
}
