import type { Alert } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { createEmail } from "../src/notifiers/email.ts";
import { startMailServer } from "./support/mail-server.ts";

it("sends a message with a line for each alert", async () => {
  using server = await startMailServer();
  const people = {
    username: undefined,
    password: undefined,
    from: "mon@example.org",
    to: "ann@example.org, bob@example.org",
  };
  const send = createEmail(
    { ...people, server: undefined },
    `smtp://127.0.0.1:${server.port}`,
    "https://mon.example.org",
  );
  const alert: Alert = {
    labels: Labels.from([["alertname", "HostDown"]]),
    annotations: new Map([["summary", "db-7 is down"]]),
    ...{ state: "firing", value: 0, activeAtMs: 0, firedAtMs: 0 },
    ...{ keepFiringSinceMs: undefined, resolvedAtMs: undefined, notifiedAtMs: undefined },
  };
  const notification = { groupLabels: alert.labels, status: "firing", alerts: [alert] } as const;
  expect(await send(notification, AbortSignal.timeout(30_000))).toBe("250 taken as 42");
  const [message] = server.messages;
  expect(message).toMatch(/^Subject: HostDown: 1 firing$/m);
  expect(message).toMatch(/^To: ann@example.org, bob@example.org$/m);
  expect(message).toContain("firing: db-7 is down\n\nhttps://mon.example.org");
});
