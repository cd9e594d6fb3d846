import { fingerprintOf } from "@mon/alerts/internal";
import { describe, expect, it } from "vitest";
import { firing, resolved, startMockService, TestReceivers } from "./support/test-receivers.ts";

const secret = "SECsigning-secret";
const db7 = firing({ instance: "db-7", severity: "critical" });
const manyHosts = (count: number, summary?: string) =>
  Array.from({ length: count }, (_, i) => firing({ instance: `host-${i}` }, summary));

const services = [
  {
    name: "dingtalk",
    success: '{"errcode":0,"errmsg":"ok"}',
    refusal: { body: '{"errcode":310000,"errmsg":"keywords not in content"}' },
    advice: "alerts.dingtalk.keyword",
    throttling: { body: '{"errcode":410100,"errmsg":"send too fast"}' },
    pauseMs: 600_000,
    perMinute: 20,
    textOf: (body: string): string => JSON.parse(body).text.content,
    fits: (body: string) => Buffer.byteLength(body) <= 20_000,
  },
  {
    name: "wecom",
    success: '{"errcode":0,"errmsg":"ok"}',
    refusal: { body: '{"errcode":93000,"errmsg":"invalid webhook url"}' },
    advice: "alerts.wecom.url",
    throttling: { body: '{"errcode":45009,"errmsg":"api freq out of limit"}' },
    pauseMs: 60_000,
    perMinute: 20,
    textOf: (body: string): string => JSON.parse(body).text.content,
    fits: (body: string) => Buffer.byteLength(JSON.parse(body).text.content) <= 2_048,
  },
  {
    name: "feishu",
    success: '{"code":0,"data":{},"msg":"success"}',
    refusal: { body: '{"code":19021,"msg":"sign match fail"}' },
    advice: "alerts.feishu.secret",
    throttling: { body: '{"code":11232,"msg":"frequency limited"}' },
    pauseMs: 60_000,
    perMinute: 100,
    textOf: (body: string): string => JSON.parse(body).content.text,
    fits: (body: string) => Buffer.byteLength(body) <= 20_000,
  },
  {
    name: "slack",
    success: "ok",
    refusal: { status: 404, body: "no_service" },
    advice: "alerts.slack.url",
    throttling: { status: 429, headers: { "retry-after": "30" }, body: "rate_limited" },
    pauseMs: 30_000,
    perMinute: 60,
    textOf: (body: string): string => JSON.parse(body).text,
    fits: (body: string) => JSON.parse(body).text.length <= 4_000,
  },
];

describe.each(services)(
  "$name",
  ({ name, success, refusal, advice, throttling, pauseMs, perMinute, textOf, fits }) => {
    async function start(settings = {}) {
      const mock = await startMockService(success);
      return Object.assign(mock, {
        test: new TestReceivers({ [name]: { url: `${mock.origin}/hook` }, ...settings }),
      });
    }

    it("says whether an alert fires or is resolved, names the host, and links to its page", async () => {
      using mock = await start({ externalUrl: "http://127.0.0.1:7480/mon" });
      const link = `http://127.0.0.1:7480/mon/#/alerts/${fingerprintOf(db7.labels)}?at=1700000000000`;
      expect(await mock.test.notify([db7])).toMatchObject([{ receiver: name, delivered: true }]);
      await mock.test.notify([resolved(db7)]);
      expect(mock.requests.map(({ body }) => textOf(body).split("\n"))).toEqual([
        [
          "[FIRING] HostDown: 1 firing",
          "firing: db-7: no reports (severity=critical; since 2023-11-14 22:13:20 UTC)",
          link,
        ],
        [
          "[RESOLVED] HostDown: 1 resolved",
          "resolved: db-7: no reports (severity=critical; ended 2023-11-14 22:14:20 UTC)",
          link,
        ],
      ]);
    });

    it("reports a refusal with advice, and sends the message again", async () => {
      using mock = await start();
      mock.response = refusal;
      const [failed] = await mock.test.notify([db7]);
      expect(failed).toMatchObject({ delivered: false, answer: expect.stringContaining(refusal.body) });
      expect(mock.test.receivers.problems).toMatchObject([
        { ongoing: true, answer: expect.stringContaining(advice) },
      ]);
      expect(mock.test.receivers.haveTold(db7)).toBe(false);
      mock.response = { body: success };
      expect(await mock.test.notify([db7], 5_000)).toMatchObject([{ delivered: true }]);
      expect(mock.test.receivers.problems).toMatchObject([{ ongoing: false }]);
      mock.test.clock.jump(3_600_000);
      expect(mock.test.receivers.problems).toEqual([]);
    });

    it("sends nothing while the service throttles the bot", async () => {
      using mock = await start({ groupBy: ["instance"] });
      const alerts = manyHosts(3);
      mock.response = throttling;
      expect(await mock.test.notify(alerts)).toHaveLength(1);
      mock.response = { body: success };
      expect(await mock.test.notify(alerts, pauseMs - 1)).toEqual([]);
      expect((await mock.test.notify(alerts, 1))[0]).toMatchObject({ delivered: true });
    });

    it("keeps to the rate limit, and delivers the other messages later", async () => {
      using mock = await start({ groupBy: ["instance"] });
      const alerts = manyHosts(perMinute + 1);
      for (let second = 0; second < 60; second++)
        expect((await mock.test.notify(alerts)).length).toBeLessThanOrEqual(name === "feishu" ? 5 : 20);
      expect(mock.requests).toHaveLength(perMinute);
      expect(mock.test.receivers.problems).toMatchObject([
        { ongoing: false, summary: `1 notification waits for the rate limit of ${name}` },
      ]);
      await mock.test.notify(alerts);
      expect(alerts.every((alert) => mock.test.receivers.haveTold(alert))).toBe(true);
    });

    it("names every host of a mass failure with its state", async () => {
      using mock = await start({ externalUrl: "http://127.0.0.1:7480" });
      const alerts = manyHosts(100, "no reports ".repeat(15));
      await mock.test.notify(alerts);
      await mock.test.notify([...alerts.slice(0, 98), ...alerts.slice(98).map((alert) => resolved(alert))]);
      const { body } = mock.requests[1]!;
      expect(fits(body)).toBe(true);
      expect(new Set(textOf(body).match(/host-\d+/g)).size).toBe(100);
      expect(textOf(body).split("\n").slice(-3)).toEqual([
        expect.stringMatching(/^firing: .*host-9, host-10, .*host-97$/),
        "resolved: host-98, host-99",
        "http://127.0.0.1:7480/#/alerts",
      ]);
    });

    it("does not shorten alerts to their hosts if a host has several", async () => {
      using mock = await start();
      await mock.test.notify(
        Array.from({ length: 500 }, (_, i) => firing({ instance: "db-7", disk: `${i}` })),
      );
      const text = textOf(mock.requests[0]!.body);
      expect(text).toContain(`and ${500 - text.match(/disk=/g)!.length} more`);
    });

    it.each(["磁盘已满😀", '"&<\\'])(
      "keeps to the size limit with summaries of %s, and counts the other alerts",
      async (text) => {
        using mock = await start({ externalUrl: "http://127.0.0.1:7480" });
        await mock.test.notify(manyHosts(3_000, text.repeat(500)));
        const { body } = mock.requests[0]!;
        const shown = textOf(body).match(/host-\d+/g)!.length;
        expect([fits(body), textOf(body).isWellFormed()]).toEqual([true, true]);
        expect(textOf(body)).toContain(`and ${3_000 - shown} more`);
        expect(textOf(body).split("\n").at(-1)).toBe("http://127.0.0.1:7480/#/alerts");
      },
    );
  },
);

// Python's hmac module computed the expected signatures, by the algorithms in the services' documentation.
it("signs requests to DingTalk in the query, and to Feishu in the body", async () => {
  using dingtalk = await startMockService('{"errcode":0}');
  using feishu = await startMockService('{"StatusCode":0}');
  const test = new TestReceivers({
    dingtalk: { url: `${dingtalk.origin}/robot/send?access_token=abc`, secret, keyword: "告警" },
    feishu: { url: feishu.origin, secret },
  });
  expect(await test.notify([db7])).toMatchObject([{ delivered: true }, { delivered: true }]);
  const { url, body } = dingtalk.requests[0]!;
  expect(Object.fromEntries(url.searchParams)).toEqual({
    access_token: "abc",
    timestamp: "1700000001000",
    sign: "UK9HEu0bCprwTQAxDYG1VvQMfw80rB7msfeAvSTGudA=",
  });
  expect(JSON.parse(body)).toEqual({
    msgtype: "text",
    text: { content: expect.stringMatching(/^告警 \[FIRING/) },
  });
  expect(JSON.parse(feishu.requests[0]!.body)).toMatchObject({
    msg_type: "text",
    timestamp: "1700000001",
    sign: "ycH8BIgT/66oqyaJ3EwC6fboKheLCGQ+U1dxwzPd3z0=",
  });
});

it("does not take a page of another server for a confirmation", async () => {
  using mock = await startMockService("<html>Log in</html>");
  const test = new TestReceivers({
    dingtalk: { url: mock.origin },
    wecom: { url: mock.origin },
    feishu: { url: mock.origin },
  });
  expect((await test.notify([db7])).map(({ delivered }) => delivered)).toEqual([false, false, false]);
});

it.each([
  ["slack", "<!channel>"],
  ["wecom", "<@all>"],
  ["feishu", "<at user_id=all></at>"],
])("does not let an annotation mention people in %s", async (name, mention) => {
  using mock = await startMockService("");
  await new TestReceivers({ [name]: { url: mock.origin } }).notify([firing({}, mention)]);
  expect(mock.requests[0]!.body).not.toContain(mention.slice(0, 3));
});

it("gives each broker of a cluster a share of the rate limit, and starves no group", async () => {
  using mock = await startMockService('{"errcode":0}');
  const test = new TestReceivers(
    { wecom: { url: mock.origin }, groupBy: ["instance"], repeatIntervalMs: "1m" },
    3,
  );
  const alerts = manyHosts(12);
  expect(await test.notify(alerts)).toHaveLength(6);
  // The first six are due again.
  expect(await test.notify(alerts, 60_000)).toHaveLength(6);
  expect(alerts.every((alert) => test.receivers.haveTold(alert))).toBe(true);
});

it.each([
  [
    "dingtalk",
    200,
    '{"errcode":660026,"errmsg":"sending too many messages per minute"}',
    "blocks the bot",
    600_000,
  ],
  ["wecom", 200, '{"errcode":45033,"errmsg":"api concurrent out of limit"}', "limits concurrent", 60_000],
  ["feishu", 400, '{"code":9499,"msg":"too many request"}', "limits the rate", 60_000],
  ["feishu", 400, '{"code":9499,"msg":"Bad Request"}', "could not read the request", 5_000],
])(
  "%s's HTTP %i with %s means that it %s, and is retried after %i ms",
  async (name, status, body, advice, waitMs) => {
    using mock = await startMockService("");
    mock.response = { status, body };
    const test = new TestReceivers({ [name]: { url: mock.origin } });
    expect(await test.notify([db7])).toMatchObject([{ answer: expect.stringContaining(advice) }]);
    expect(await test.notify([db7], waitMs - 1)).toEqual([]);
    expect(await test.notify([db7], 1)).toHaveLength(1);
  },
);
