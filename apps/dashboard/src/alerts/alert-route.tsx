import type { ExplainRouteResponse, MatchedRoute, RouteStep } from "@mon/proto";
import type { VNode } from "preact";
import type { Query } from "../api/use-query.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Badge, LabelList } from "../ui/badge.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { ownLabels } from "./alert-row.ts";
import { messages } from "./messages.ts";

/** Who is notified about an alert by the current configuration, and why. */
export function AlertRoute({ query }: { query: Query<ExplainRouteResponse> }): VNode {
  const t = useMessages(messages);
  return (
    <Card title={t.route.title} description={t.route.explanation} class="alert-facts">
      <Loaded query={query}>
        {({ routes, steps, alertmanagers, problems, missingBrokerIds }) => (
          <div class="ui-stack">
            <PartialResult warnings={[...problems, ...missingBrokerIds.map(t.brokerMissing)]} />
            {routes.map((route) => (
              <Route key={`${route.path} ${route.receiver}`} route={route} steps={steps} />
            ))}
            {alertmanagers.length > 0 && <p>{t.route.forwarded(alertmanagers.join(", "))}</p>}
            {routes.length + alertmanagers.length === 0 && <p>{t.route.none}</p>}
          </div>
        )}
      </Loaded>
    </Card>
  );
}

function Route({ route, steps }: { route: MatchedRoute; steps: readonly RouteStep[] }): VNode {
  const t = useMessages(messages).route;
  const format = useFormat();
  const matchers = steps
    .filter(({ path }) => `${route.path}.`.startsWith(`${path}.`))
    .flatMap((step) => step.matchers);
  return (
    <div class="ui-stack alert-route">
      <div class="ui-row">
        <strong>{route.receiver}</strong>
        <code class="muted">{route.path}</code>
        {matchers.length > 0 ? <code>{matchers.join(", ")}</code> : <Badge>{t.isDefault}</Badge>}
      </div>
      <Properties
        items={[
          [t.integrations, route.integrations.map(({ name }) => name).join(", ") || t.discards],
          [t.groupBy, route.groupBy.includes("...") ? t.allLabels : route.groupBy.join(", ") || "–"],
          [t.groupWait, format.duration(route.groupWaitMs)],
          [t.groupInterval, format.duration(route.groupIntervalMs)],
          [t.repeat, format.duration(route.repeatIntervalMs)],
        ]}
      />
      {route.muteReason !== "" && (
        <Notice tone="warning" title={t.muted}>
          {route.muteReason}
        </Notice>
      )}
    </div>
  );
}

/** Says that an alert is inhibited and, once its route is known, by which alerts. */
export function InhibitionNotice({ route }: { route: ExplainRouteResponse | undefined }): VNode {
  const t = useMessages(messages).route;
  return (
    <Notice title={t.inhibitedDetail}>
      {route?.inhibitions
        .filter(({ inhibited }) => inhibited)
        .map(({ rule, sourceLabels }) => (
          <div key={rule} class="ui-row">
            <Link to="/alerts" params={{ q: sourceLabels.alertname }}>
              {sourceLabels.alertname}
            </Link>
            <LabelList labels={ownLabels(sourceLabels)} />
            <code>{rule}</code>
          </div>
        ))}
    </Notice>
  );
}
