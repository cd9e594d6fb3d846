import { execFile } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { Labels } from "@mon/promql";
import fc from "fast-check";
import { expect, it } from "vitest";
import { startAlertmanager } from "../../../tools/harness/alertmanager.ts";
import { programFolder } from "../../../tools/harness/programs.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { alertmanagerMessage, type WebhookMessage } from "../src/notify/webhook-message.ts";
import type { GroupNotification } from "../src/receivers/integration.ts";
import { labelsOf, routingOf, TestRouter } from "./support/test-router.ts";

const isFull = process.env.MON_TEST === "full";
const names = ["r0", "r1", "r2", "r3", "r4", "r5"];
const value = fc.constantFrom("x", "y", "xy", "x y", "1");
const label = fc.constantFrom("a", "b", "c");
const pattern = fc.constantFrom("x", "x|y", "x.*", ".+", "", "^(x|1)$", "(?i)X", String.raw`\d`, "x y");
const matcher = fc
  .tuple(label, fc.constantFrom("=", " != ", "=~", " !~"), pattern, fc.constantFrom("", '"'))
  .map(([name, operator, text, quote]) => `${name}${operator}${quote}${text}${quote}`);
const condition = fc.oneof(
  fc.record({ match: fc.dictionary(label, value, { maxKeys: 1 }) }),
  fc.record({ match_re: fc.dictionary(label, pattern, { maxKeys: 2 }) }),
  fc.record({ matchers: fc.array(matcher, { maxLength: 2 }) }),
  fc.tuple(matcher, matcher).map((both) => ({ matchers: [`{${both.join(", ")}}`] })),
);

function routes(depth: number): fc.Arbitrary<object[]> {
  if (depth === 0) return fc.constant([]);
  const fields = fc.record({
    receiver: fc.constantFrom(undefined, ...names),
    continue: fc.boolean(),
    routes: routes(depth - 1),
  });
  return fc.array(
    fc.tuple(condition, fields).map(([a, b]) => ({ ...a, ...b })),
    { minLength: depth, maxLength: 4 },
  );
}

it("random trees give the same receivers as amtool config routes test", async () => {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "alertmanager.yml");
  const amtool = join(programFolder("alertmanager"), "bin/amtool");
  await fc.assert(
    fc.asyncProperty(routes(3), fc.dictionary(label, value, { minKeys: 1 }), async (children, given) => {
      const config = {
        route: { receiver: "r0", routes: children },
        receivers: names.map((name) => ({ name })),
      };
      await writeFile(file, JSON.stringify(config));
      const pairs = Object.entries(given);
      const args = [
        "config",
        "routes",
        "test",
        `--config.file=${file}`,
        ...pairs.map((pair) => pair.join("=")),
      ];
      const { stdout } = await promisify(execFile)(amtool, args);
      const matched = routingOf(config).match({ labels: Labels.from(pairs), annotations: new Map() });
      expect(matched.map(({ receiver }) => receiver).join()).toBe(stdout.trim());
    }),
    { numRuns: seededCount(100, 300) },
  );
});

function configOf(url: string, timers: object): object {
  return {
    route: {
      receiver: "rest",
      group_by: ["team"],
      ...timers,
      routes: [
        { receiver: "pager", matchers: ["severity=critical"], group_by: ["..."], continue: true },
        { receiver: "rest", match: { team: "web" }, mute_time_intervals: ["always"], continue: true },
        { receiver: "rest", match: { team: "db" }, active_time_intervals: ["past"], continue: true },
        { receiver: "teams", match_re: { team: "db|web" }, active_time_intervals: ["always"] },
      ],
    },
    inhibit_rules: [
      {
        source_match: { severity: "critical" },
        target_matchers: ["severity=~warning|critical"],
        equal: ["site"],
      },
    ],
    time_intervals: [
      { name: "always", time_intervals: [{ weekdays: ["sunday:saturday"] }] },
      { name: "past", time_intervals: [{ years: ["1999"] }] },
    ],
    receivers: ["rest", "teams", "pager"].map((name) => ({
      name,
      webhook_configs: [{ url, send_resolved: name !== "pager" }],
    })),
  };
}

function summaryOf({
  receiver,
  groupKey,
  status,
  groupLabels,
  commonLabels,
  alerts,
}: WebhookMessage): string {
  const states = alerts.map((alert) => `${alert.status} ${alert.labels.alertname} ${alert.fingerprint}`);
  return JSON.stringify([receiver, groupKey, status, groupLabels, commonLabels, states]);
}

function ownSummaryOf(notification: GroupNotification): string {
  return summaryOf(alertmanagerMessage(notification, ""));
}

/** Starts an Alertmanager and a dispatcher with the same configuration. */
async function startBoth(stack: AsyncDisposableStack, timers: object) {
  const received: { summary: string; atMs: number }[] = [];
  const server = createServer(async (request, response) => {
    received.push({ summary: summaryOf((await json(request)) as WebhookMessage), atMs: performance.now() });
    response.end();
  });
  await once(stack.use(server).listen(0, "127.0.0.1"), "listening");
  const config = configOf(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`, timers);
  const { url } = stack.use(await startAlertmanager(config));
  const router = new TestRouter(config);
  const change = async (event: string): Promise<void> => {
    router.change(event);
    const alert = {
      labels: Object.fromEntries(labelsOf(event.slice(1))),
      ...(event.startsWith("-") && { endsAt: new Date() }),
    };
    const request = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify([alert]),
    };
    expect((await fetch(`${url}/api/v2/alerts`, request)).status).toBe(200);
  };
  return { router, received, change };
}

const down = "Down team=db severity=critical site=1 instance=b";
const full = "Full team=db severity=critical site=1 instance=a";
const slow = "Slow team=web severity=warning site=1";
const far = "Far team=web severity=warning site=2";

it("a timeline of alerts gives the same notifications as in Alertmanager", { timeout: 120_000 }, async () => {
  await using stack = new AsyncDisposableStack();
  const { router, received, change } = await startBoth(stack, {
    group_wait: "300ms",
    group_interval: "300ms",
  });
  const expected: string[] = [];
  const timeline = [
    `+${down}`,
    `+${slow}`,
    `+${far}`,
    `+${full}`,
    "+Other",
    `-${down}`,
    `-${full}`,
    `-${far}`,
    `-${slow}`,
    `+${down}`,
    "-Other",
  ];
  for (const event of timeline) {
    await change(event);
    expected.push(...[1, 2, 3].flatMap(() => router.step().map(ownSummaryOf)));
    await expect.poll(() => received.length, waiting).toBeGreaterThanOrEqual(expected.length);
    expect(received.map(({ summary }) => summary).sort(), event).toEqual(expected.toSorted());
  }
  expect(expected).toHaveLength(14);
});

// Runs only in the full suite, because Alertmanager's timers need real time. Changes are 2 s away from all flushes.
it.runIf(isFull)(
  "notifications and repeats come at the same flushes as in Alertmanager",
  { timeout: 180_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { router, received, change } = await startBoth(stack, {
      group_wait: "6s",
      group_interval: "8s",
      repeat_interval: "20s",
    });
    const timeline: Readonly<Record<number, readonly string[]>> = {
      0: [`+${slow}`, "+Lasting", "+Brief team=x"],
      4: ["-Brief team=x"],
      8: [`+${down}`, "+Blip"],
      12: ["-Blip"],
      16: [`+${far}`],
      24: [`-${far}`],
      28: [`+${far}`],
      40: [`-${down}`],
      48: [`-${slow}`, `-${far}`],
    };
    const expected: string[] = [];
    const startMs = performance.now();
    for (let second = 0; second <= 64; second++) {
      await delay(Math.max(0, startMs + 1_000 * second - performance.now()));
      for (const event of timeline[second] ?? []) await change(event);
      expected.push(...router.step().map((each) => `${Math.floor(second / 4)} ${ownSummaryOf(each)}`));
    }
    const actual = received.map(({ summary, atMs }) => `${Math.floor((atMs - startMs) / 4_000)} ${summary}`);
    expect(actual.sort()).toEqual(expected.sort());
  },
);
