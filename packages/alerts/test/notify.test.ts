import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { type Alert, fingerprintOf } from "../src/evaluate/alert.ts";
import { AlertFeed } from "../src/notify/alert-feed.ts";
import { Channel, keyOf } from "../src/notify/channel.ts";
import { groupingDefaults } from "../src/notify/grouping.ts";
import { NotificationLog } from "../src/notify/notification-log.ts";
import { createSilencer } from "../src/notify/silence.ts";
import { webhookMessage } from "../src/notify/webhook-message.ts";
import { WebhookTemplate } from "../src/notify/webhook-template.ts";

const second = 1_000;
const minute = 60_000;
const hour = 3_600_000;

const alertOf = (host: string, times: Partial<Alert> = {}): Alert => ({
  labels: Labels.from([
    ["alertname", "HostDown"],
    ["host", host],
  ]),
  annotations: new Map([["summary", `${host} is down`]]),
  state: "firing",
  value: 0,
  activeAtMs: 0,
  firedAtMs: 0,
  keepFiringSinceMs: undefined,
  resolvedAtMs: undefined,
  notifiedAtMs: undefined,
  ...times,
});
const resolved = (host: string, atMs: number): Alert =>
  alertOf(host, { state: "resolved", resolvedAtMs: atMs });
const nothing = (): boolean => false;

/** A channel to one receiver, with a log of its own. */
function receiver(options = groupingDefaults) {
  const log = new NotificationLog();
  const channel = new Channel("", { ...options, sendResolved: true }, log);
  const plan = (alerts: readonly Alert[], isSilenced: (labels: Labels) => boolean, nowMs: number) => {
    const keys = new Set(alerts.map(keyOf));
    log.prune((key) => keys.has(key), nowMs);
    channel.update(alerts, nowMs);
    return channel.due({ isMuted: ({ labels }) => isSilenced(labels) }, nowMs);
  };
  return { channel, plan };
}

/** Plans the notifications at a time, marks them as delivered, and returns a short summary of each. */
function tell(
  groups: ReturnType<typeof receiver>,
  alerts: readonly Alert[],
  nowMs: number,
  isSilenced: (labels: Labels) => boolean = nothing,
): string[] {
  return groups.plan(alerts, isSilenced, nowMs).map((notification) => {
    groups.channel.delivered(notification, nowMs);
    return `${notification.status}: ${notification.alerts.map(({ labels, state }) => `${labels.get("host")} ${state}`).join(", ")}`;
  });
}

it("tells of a failure of many hosts in one message, then of changes, repeats and the end", () => {
  const groups = receiver();
  expect(tell(groups, [alertOf("a")], 0)).toEqual([]);
  expect(tell(groups, [alertOf("a"), alertOf("b")], 30 * second)).toEqual(["firing: a firing, b firing"]);
  expect(tell(groups, [alertOf("a"), alertOf("b"), alertOf("c")], minute)).toEqual([]);
  const changed = [alertOf("a"), resolved("b", minute), alertOf("c")];
  expect(tell(groups, changed, 6 * minute)).toEqual(["firing: a firing, c firing, b resolved"]);
  expect(tell(groups, changed, 12 * minute)).toEqual([]);
  const rest = [alertOf("a"), alertOf("c")];
  expect(tell(groups, rest, 4 * hour + 6 * minute)).toEqual(["firing: a firing, c firing"]);
  const ended = [resolved("a", 5 * hour), resolved("c", 5 * hour)];
  expect(tell(groups, ended, 5 * hour)).toEqual(["resolved: a resolved, c resolved"]);
  expect(tell(groups, ended, 6 * hour)).toEqual([]);
});

it("repeats a message that was not taken, each time after a longer wait", () => {
  const groups = receiver({ ...groupingDefaults, groupWaitMs: 0 });
  const triedAt: number[] = [];
  for (let nowMs = 0; nowMs <= minute; nowMs += second) {
    for (const notification of groups.plan([alertOf("a")], nothing, nowMs)) {
      triedAt.push(nowMs / second);
      groups.channel.failed(notification, nowMs, true);
    }
  }
  expect(triedAt).toEqual([0, 5, 15, 35]);
  expect(tell(groups, [alertOf("a")], 2 * minute)).toEqual(["firing: a firing"]);
});

it("tells the end of an alert that another broker has told, and of none that was never told", () => {
  const taken = receiver();
  // It has waited long enough to be due at once, but this broker does not deliver it.
  expect(taken.plan([alertOf("a")], () => false, hour)).toHaveLength(1);
  expect(tell(taken, [resolved("a", hour)], hour + 30 * second)).toEqual(["resolved: a resolved"]);
  const short = receiver();
  expect(tell(short, [alertOf("a")], 0)).toEqual([]);
  expect(tell(short, [resolved("a", second)], minute)).toEqual([]);
});

it("does not repeat what another broker has told all receivers", () => {
  const groups = receiver();
  const told = alertOf("a", { notifiedAtMs: minute });
  expect(tell(groups, [told], hour)).toEqual([]);
  expect(tell(groups, [told], 2 * hour)).toEqual([]);
  expect(tell(groups, [told], 4 * hour + minute)).toEqual(["firing: a firing"]);
  expect(tell(groups, [resolved("a", 5 * hour)], 5 * hour)).toEqual(["resolved: a resolved"]);
});

it("keeps silenced alerts back, and tells of them when the silence ends", () => {
  const groups = receiver({ ...groupingDefaults, groupWaitMs: 0 });
  const silence = {
    id: "1",
    createdBy: "",
    comment: "",
    startsAtMs: 0,
    endsAtMs: hour,
    matchers: [{ label: "host", type: "=~", value: "a|b" }],
  } as const;
  const alerts = [alertOf("a"), alertOf("c")];
  expect(tell(groups, alerts, 0, createSilencer([silence], 0))).toEqual(["firing: c firing"]);
  expect(tell(groups, alerts, hour, createSilencer([silence], hour))).toEqual(["firing: a firing, c firing"]);
});

it("sends an Alertmanager what is new, what has ended, and each minute what still fires", () => {
  const feed = new AlertFeed(minute);
  const send = (alerts: readonly Alert[], nowMs: number): number => {
    const due = feed.due(alerts, nowMs);
    feed.sent(due, nowMs);
    return due.length;
  };
  const pending = alertOf("b", { state: "pending" });
  expect(send([alertOf("a"), pending], 0)).toBe(1);
  expect(send([alertOf("a"), pending], 15 * second)).toBe(0);
  expect(send([alertOf("a"), alertOf("b")], 30 * second)).toBe(1);
  expect(send([alertOf("a"), alertOf("b")], minute)).toBe(1);
  expect(send([resolved("a", minute), alertOf("b")], minute + second)).toBe(1);
});

it("has Alertmanager's fingerprints, and its fields in templates of bodies", () => {
  // As Alertmanager 0.25 shows it for these labels.
  expect(fingerprintOf(Labels.from([["alertname", "Down"]]))).toBe("6accfd3d0992a914");
  const message = webhookMessage(
    { status: "firing", groupLabels: Labels.empty, alerts: [alertOf('"a"'), alertOf("b")] },
    "http://mon",
  );
  expect(message.commonLabels).toEqual({ alertname: "HostDown" });
  const template = new WebhookTemplate(
    '{"text": {{ printf "%d of %s" (len .Firing) .CommonLabels.alertname | toJson }}, "first": {{ (index .Alerts 0).Annotations.summary | toJson }}}',
  );
  expect(JSON.parse(template.render(message))).toEqual({ text: "2 of HostDown", first: '"a" is down' });
});
