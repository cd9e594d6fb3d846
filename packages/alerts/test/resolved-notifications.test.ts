import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import type { OutgoingAlert } from "../src/notify/channel.ts";
import { NotificationLog } from "../src/notify/notification-log.ts";
import { Dispatcher } from "../src/routing/dispatcher.ts";
import { Routing } from "../src/routing/routing.ts";

const firing: OutgoingAlert = {
  labels: Labels.empty.with("alertname", "A"),
  annotations: new Map(),
  state: "firing",
  value: 1,
  activeAtMs: 0,
  firedAtMs: 0,
  keepFiringSinceMs: undefined,
  resolvedAtMs: undefined,
  notifiedAtMs: undefined,
};
const resolved: OutgoingAlert = { ...firing, state: "resolved", resolvedAtMs: 90_000 };

it.each<[string, OutgoingAlert[][], string[]]>([
  ["that no broker has sent", [[resolved]], []],
  ["that was never ready", [[{ ...firing, isUnready: true }], [resolved]], []],
  [
    "that a dead process may have sent",
    [[{ ...firing, isUnready: true, unconfirmed: "restored" }], [resolved]],
    ["resolved"],
  ],
  [
    "that vanishes before its end is sent",
    [[firing], [{ ...resolved, isUnready: true }], []],
    ["firing", "resolved"],
  ],
])("a broker that has just started handles the end of an alert %s (P17)", (_, minutes, expected) => {
  const grouping = { groupBy: [], groupWaitMs: 1_000, groupIntervalMs: 0, repeatIntervalMs: 3_600_000 };
  const routing = new Routing({
    defaults: { grouping, integrations: [{ name: "hook", sendResolved: true }] },
  });
  const dispatcher = new Dispatcher(routing, new NotificationLog());
  const sent = minutes.flatMap((alerts, minute) => {
    const nowMs = (minute + 2) * 60_000;
    dispatcher.update({ alerts }, nowMs);
    const due = dispatcher.due("hook", { nowMs, isSilenced: () => false });
    for (const dispatch of due) dispatch.delivered();
    return due.map(({ notification }) => notification.status);
  });
  expect(sent).toEqual(expected);
});
