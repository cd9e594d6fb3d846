import { closestNames } from "@mon/base/internal";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import type { Params } from "../shell/route.ts";
import { Link } from "../ui/link.tsx";
import { Notice } from "../ui/states.tsx";
import { messages } from "./messages.ts";
import type { CatalogueMetric } from "./metric-catalogue.ts";

interface UnknownMetricProps {
  readonly name: string;
  readonly metrics: readonly CatalogueMetric[];
  /** Returns the parameters of the view with the name corrected. */
  readonly corrected: (name: string) => Params;
}

/** Says that a metric does not exist, and offers similar names. */
export function UnknownMetric({ name, metrics, corrected }: UnknownMetricProps): VNode {
  const t = useMessages(messages);
  const similar = useMemo(
    () =>
      closestNames(
        name,
        metrics.map((metric) => metric.name),
      ),
    [name, metrics],
  );
  return (
    <Notice tone="warning" title={t.unknownMetric(name)}>
      {similar.length === 0 ? (
        t.searchBelow
      ) : (
        <span class="ui-row">
          {t.didYouMean}
          {similar.map((each) => (
            <Link key={each} class="explore-chip" to="/explore" params={corrected(each)}>
              {each}
            </Link>
          ))}
        </span>
      )}
    </Notice>
  );
}
