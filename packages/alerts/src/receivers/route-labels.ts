import type { WebhookMessage } from "../notify/webhook-message.ts";
import { type GroupNotification, RefusalError } from "./integration.ts";
import type { NotificationTemplates } from "./notification-templates.ts";

/** Renders the labels of a route, which may refer to each other. As in Alertmanager, one whose template fails is left out. */
export function renderRouteLabels(
  labels: GroupNotification["routeLabels"],
  message: WebhookMessage,
  { templates, nowMs }: { readonly templates: NotificationTemplates; readonly nowMs: number },
): Record<string, string> {
  if (labels === undefined || labels.size === 0) return {};
  const values = new Map<string, string>();
  const started = new Set<string>();
  const labelValue = (name: string): string => {
    const template = labels.get(name);
    // A label that refers to itself reads the empty string.
    if (template !== undefined && !started.has(name)) {
      started.add(name);
      try {
        values.set(name, render({ field: name, ...template }));
      } catch (error) {
        if (!(error instanceof RefusalError)) throw error;
      }
    }
    return values.get(name) ?? "";
  };
  const render = templates.rendererFor({ ...message, notification_reason: "unknown" }, nowMs, labelValue);
  for (const name of labels.keys()) labelValue(name);
  return Object.fromEntries(values);
}
