import type { WebhookAlert, WebhookMessage } from "./webhook-message.ts";

const externalURL = "http://localhost:7480";

/**
 * Returns a firing and a resolved notification for trying out a template.
 *
 * @param names - further labels and annotations. Their value is `1`, which is valid as a string and as a number.
 */
export function sampleMessages(names: readonly string[]): WebhookMessage[] {
  const further = Object.fromEntries(names.map((name) => [name, "1"]));
  const labels = {
    ...further,
    alertname: "HostDown",
    instance: "db-7.example.org:9100",
    severity: "critical",
  };
  const annotations = { ...further, summary: "db-7 is down", description: "db-7 has not reported for 5m." };
  const alertOf = (status: WebhookAlert["status"]): WebhookAlert => ({
    status,
    labels,
    annotations,
    startsAt: "2025-01-02T15:04:05Z",
    endsAt: status === "firing" ? "0001-01-01T00:00:00Z" : "2025-01-02T15:34:05Z",
    generatorURL: externalURL,
    fingerprint: "0123456789abcdef",
  });
  return (["firing", "resolved"] as const).map((status) => ({
    version: "4",
    groupKey: '{}:{alertname="HostDown"}',
    truncatedAlerts: 0,
    status,
    receiver: "mon",
    groupLabels: { ...further, alertname: labels.alertname },
    commonLabels: labels,
    commonAnnotations: annotations,
    externalURL,
    alerts: [alertOf(status), alertOf("resolved")],
  }));
}
