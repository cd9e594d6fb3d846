import { createHmac } from "node:crypto";
import type { WebhookMessage } from "@mon/alerts";
import { ConfigError } from "@mon/config-file/internal";
import { Labels } from "@mon/promql";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { startMailServer } from "./support/mail-server.ts";
import { TestNode } from "./support/test-node.ts";

const minute = 60_000;
/** With this rule, one sample keeps an alert firing however far the clock advances. */
const rules = `groups: [{name: g, rules: [
  {alert: Down, expr: "last_over_time(up[1y]) == 0", annotations: {link: "{{ externalURL }}"}}]}]`;

let test: TestNode;
let ruleFile: string;

function setUp(instance: string, value: 0 | 1): void {
  test.store.add(Labels.from(Object.entries({ __name__: "up", instance })), test.clock.now(), value);
}

/** Returns the messages that a webhook received, each in the form `firing a, resolved b`. */
function told(hook = "hook"): string[] {
  return test
    .bodies<WebhookMessage>(hook)
    .map(({ alerts }) => alerts.map(({ status, labels }) => `${status} ${labels.instance}`).join(", "));
}

async function untilTold(expected: readonly string[], hook = "hook"): Promise<void> {
  await test.until(() => expect(told(hook).length).toBeGreaterThanOrEqual(expected.length));
  expect(told(hook)).toEqual(expected);
}

async function groupNames(): Promise<string[]> {
  return (await test.groups()).map(({ name }) => name);
}

beforeEach(async () => {
  test = await TestNode.start();
  ruleFile = await test.file("rules.yaml", rules);
  test.set({ ruleFiles: [ruleFile], webhook: { url: test.url("hook") } });
  setUp("a", 0);
  await test.until(async () => expect((await test.client.listDeliveries({})).deliveries).toHaveLength(1));
});

afterEach(() => test[Symbol.asyncDispose]());

describe("while an alert fires, a node takes", () => {
  /** Resolves the alert and expects that to be the next message, which shows that none was repeated. */
  async function expectNoRepeat(): Promise<void> {
    await test.pass(0);
    setUp("a", 1);
    await untilTold(["firing a", "resolved a"]);
  }

  it("other rule files", async () => {
    const other = await test.file("other.yaml", "groups: [{name: h, rules: [{record: r, expr: up}]}]");
    test.set({ ruleFiles: [ruleFile, other] });
    await test.until(async () => expect(await groupNames()).toEqual(["h", "g"]));
    await expectNoRepeat();
    test.set({ ruleFiles: [] });
    await test.until(async () => expect(await groupNames()).toEqual([]));
  });

  it("the same rules from another file", async () => {
    const moved = await test.file("moved.yaml", rules);
    test.set({ ruleFiles: [moved] });
    await test.until(async () => expect(await test.groups()).toMatchObject([{ file: moved }]));
    await expectNoRepeat();
  });

  it("starter rules, on and off", async () => {
    test.set({ starterRules: true });
    await test.until(async () => expect(await groupNames()).toContain("hosts"));
    test.set({ starterRules: false });
    expect(await groupNames()).toEqual(["g"]);
    await expectNoRepeat();
  });

  it("another interval, without waiting for the end of the old one", async () => {
    const [before] = (await test.groups())[0]!.rules[0]!.alerts;
    test.set({ everyMs: "1d" });
    test.clock.jump(minute);
    expect(await test.groups()).toMatchObject([{ intervalMs: 86_400_000n, rules: [{ alerts: [before] }] }]);
    test.set({ everyMs: "2s" });
    await expectNoRepeat();
  });

  it("an external URL", async () => {
    const externalUrl = "https://mon.example.org";
    test.set({ alertmanagers: [test.url("am")] });
    test.set({ externalUrl });
    await expectNoRepeat();
    expect(test.bodies("hook").at(-1)).toMatchObject({
      externalURL: externalUrl,
      commonAnnotations: { link: externalUrl },
    });
    await test.until(() =>
      expect(test.bodies("am/api/v2/alerts").at(-1)).toMatchObject([
        { generatorURL: expect.stringMatching(`^${externalUrl}/#/alerts/[0-9a-f]{16}`) },
      ]),
    );
  });

  it("the log, on and off", async () => {
    test.set({ log: true });
    await test.until(() => expect(test.logged).toContain("Down: 1 firing"));
    test.set({ log: false });
    await expectNoRepeat();
    expect(test.logged).not.toContain("Down: resolved");
  });

  it("other Alertmanagers", async () => {
    test.set({ alertmanagers: [test.url("one")] });
    await test.until(() => expect(test.bodies("one/api/v2/alerts")).not.toEqual([]));
    test.set({ alertmanagers: [test.url("two")] });
    const sent = test.bodies("one/api/v2/alerts").length;
    await test.until(() => expect(test.bodies("two/api/v2/alerts")).not.toEqual([]));
    await expectNoRepeat();
    expect(test.bodies("one/api/v2/alerts")).toHaveLength(sent);
  });

  it("other labels to group by", async () => {
    test.set({ groupBy: ["instance"] });
    await test.pass(0);
    setUp("b", 0);
    await untilTold(["firing a", "firing b"]);
    test.set({ groupBy: [] });
    await test.pass(0);
    setUp("a", 1);
    await untilTold(["firing a", "firing b", "firing b, resolved a"]);
  });

  it.each([
    ["groupWaitMs", ["instance"], "firing b"],
    ["groupIntervalMs", ["alertname"], "firing a, firing b"],
  ])("another %s, also for a message that waits", async (key, groupBy, message) => {
    test.set({ groupBy, [key]: "1d" });
    setUp("b", 0);
    await test.pass(0);
    await test.pass(60 * minute);
    expect(told()).toEqual(["firing a"]);
    test.set({ [key]: "1m" });
    await untilTold(["firing a", message]);
  });

  it("another time between repeats", async () => {
    test.set({ repeatIntervalMs: "30d" });
    await test.pass(24 * 60 * minute);
    await test.pass(0);
    expect(told()).toEqual(["firing a"]);
    test.set({ repeatIntervalMs: "20h" });
    await untilTold(["firing a", "firing a"]);
  });

  it("another address, secret and template of the webhook", async () => {
    const secret = "sixteen characters";
    const bodyFile = await test.file("body.tmpl", '{"text": {{ .Status | toJson }}}');
    test.set({ webhook: { url: test.url("new"), secret, bodyFile } });
    await test.pass(0);
    setUp("a", 1);
    await test.until(() => expect(test.bodies("new")).toEqual([{ text: "resolved" }]));
    const { headers, body } = test.requests.at(-1)!;
    const signature = createHmac("sha256", secret).update(`${headers["x-mon-timestamp"]}.${body}`);
    expect([headers["x-mon-signature"], told()]).toEqual([signature.digest("hex"), ["firing a"]]);
  });

  it("a corrected address, and sends what was refused without waiting", async () => {
    test.set({ webhook: { url: test.url("wrong") } });
    setUp("a", 1);
    await untilTold(["resolved a"], "wrong");
    test.set({ webhook: { url: test.url("hook") } });
    await test.until(() => expect(told()).toEqual(["firing a", "resolved a"]), 0);
  });

  it("a mail server, and then another one with other people", async () => {
    using first = await startMailServer();
    using second = await startMailServer();
    test.set({ email: { server: `smtp://127.0.0.1:${first.port}`, from: "a@x.test", to: "b@x.test" } });
    await test.until(() => expect(first.messages).toEqual([expect.stringContaining("Down: 1 firing")]));
    const people = { from: "c@x.test", to: "d@x.test", username: "ann", password: "secret" };
    test.set({
      email: { server: `smtp://127.0.0.1:${second.port}`, allowCleartextPassword: true, ...people },
    });
    await expectNoRepeat();
    await test.until(() => expect(second.messages).not.toEqual([]));
    expect(second.messages).toEqual([
      expect.stringMatching(/From: c@x.test\nTo: d@x.test\n.*Down: resolved/s),
    ]);
    expect([first.messages.length, second.logins]).toEqual([1, ["ann secret"]]);
  });

  it("nothing of a configuration whose template cannot be read", async () => {
    const webhook = { url: test.url("new"), bodyFile: `${ruleFile}.missing` };
    const change = (): void => test.set({ webhook, ruleFiles: [] });
    expect(change).toThrow(ConfigError);
    expect(change).toThrow("alerts.webhook.bodyFile: expected a file that can be read");
    await expectNoRepeat();
  });
});

it("a node that waits to load its rules goes by the new interval", async () => {
  await using waiting = await TestNode.start();
  waiting.set({ everyMs: "1d" });
  waiting.clock.jump(minute);
  waiting.set({ everyMs: "1s", ruleFiles: [ruleFile] });
  await waiting.until(async () => expect(await waiting.groups()).toHaveLength(1));
});
