import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Alert } from "@mon/alerts";
import {
  type Dispatch,
  Dispatcher,
  NotificationLog,
  Routing,
  readAlertmanagerConfig,
} from "@mon/alerts/internal";
import { ConfigSection } from "@mon/config-file/internal";
import { LocalLog } from "@mon/shared-state";
import { pino } from "pino";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { acknowledgementOf } from "../src/acknowledgements.ts";
import { backupsOf, openAgreement } from "../src/agreement.ts";
import { createNotificationFile } from "../src/routing/table-file.ts";
import { startMs } from "./support/start-time.ts";
import { firing, resolved } from "./support/test-receivers.ts";

/** These files are frozen: never change them to suit new code. */
const fixture = (name: string): string => join(import.meta.dirname, "fixtures", name);
const logger = pino({ enabled: false });
const laterMs = startMs + 3_600_000;
const down = (instance: string): Alert => firing({ team: "db", instance });
const routes = `
route: {receiver: db, group_by: [instance], routes: [{match: {team: db}, continue: true}, {match: {team: db}}]}
receivers: [{name: db, webhook_configs: [{url: "http://127.0.0.1:9"}]}]`;

function dueWith(log: NotificationLog, alerts: readonly Alert[], nowMs: number): Dispatch[] {
  const dispatcher = new Dispatcher(
    new Routing({ file: readAlertmanagerConfig(ConfigSection.parse(routes)) }),
    log,
  );
  dispatcher.update({ alerts }, nowMs);
  return dispatcher.due("db/webhook[0]", { nowMs, isSilenced: () => false });
}

it("version 1 of the notification log says what each of two routes has sent", async () => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "notifications.json");
  await copyFile(fixture("notifications-1.json"), path);
  const log = new NotificationLog();
  const file = createNotificationFile(path, log, logger);
  await file.open(laterMs);
  await file.close();
  const alerts = [...["数据库", "assumed", "new"].map(down), ...["ended", "ending"].map(down).map(resolved)];
  const due = dueWith(log, alerts, laterMs).map(({ notification }) =>
    notification.groupLabels.get("instance"),
  );
  expect(due).toEqual(["new", "ending", "new", "ending"]);
});

it("version 1 of the alerting state keeps its acknowledgements, and is written with the same bytes", async () => {
  const agreement = openAgreement(new LocalLog(() => fixture("alerts-1.json")), () => laterMs);
  expect(acknowledgementOf(agreement, down("数据库"))).toMatchObject({ createdBy: "ann", comment: "重启" });
  expect(acknowledgementOf(agreement, { ...down("数据库"), activeAtMs: laterMs })).toBeUndefined();
  expect(agreement.machine).toHaveProperty("text", await readFile(fixture("alerts-1.json"), "utf8"));
});

it("a backup restores the missing acknowledgements with their authors and times", async () => {
  const saved = await readFile(fixture("acknowledgements-1.json"), "utf8");
  const now = () => laterMs;
  const backup = backupsOf(openAgreement(new LocalLog(() => undefined), now), now)[2]!;
  expect([await backup.restore(saved, { dryRun: true }), backup.save()]).toEqual([3, undefined]);
  for (const added of [3, 0])
    expect([await backup.restore(saved, { dryRun: false }), backup.save()]).toEqual([added, saved]);
  await expect(backup.restore('{"format":1,"items":[{}]}', { dryRun: false })).rejects.toThrow("expected");
});
