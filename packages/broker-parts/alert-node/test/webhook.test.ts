import { expect, it } from "vitest";
import { firing, startMockService, TestReceivers } from "./support/test-receivers.ts";

const alerts = [firing({ instance: "db-7" })];

it.each([
  ["/", 200, '{"errcode":310000,"errmsg":"keywords not in content"}', false],
  ["/", 202, '\uFEFF{"errcode":"-1"}', false],
  ["/open-apis/bot/v2/hook/abc", 200, '{"code":19024}', false],
  ["/", 302, "", false],
  ["/", 200, '{"errcode":0}', true],
  ["/", 200, '{"errcode":null}', true],
  ["/", 200, '{"code":200}', true],
  ["/", 200, "null", true],
  ["/", 200, "errcode", true],
  ["/", 204, "", true],
])("at %s, HTTP %i with %j means that delivered is %s", async (path, status, body, delivered) => {
  using mock = await startMockService("");
  mock.response = { status, body, headers: { location: "/elsewhere" } };
  const test = new TestReceivers({ webhook: { url: `${mock.origin}${path}` } });
  expect(await test.notify(alerts)).toMatchObject([{ delivered }]);
  expect(await test.notify(alerts, 5_000)).toHaveLength(delivered ? 0 : 1);
});

it.each(["webhook", "dingtalk", "feishu"])("shows no secret that a response of %s repeats", async (name) => {
  using mock = await startMockService("");
  const path = "/services/HIDDEN-IN-PATH?key=HIDDEN%2FKEY";
  const secret = "HIDDEN-signing-secret";
  mock.response = {
    status: 404,
    body: `Cannot POST ${path}: ${encodeURIComponent(path)} HIDDEN-IN-PATH HIDDEN/KEY ${secret}`,
  };
  const test = new TestReceivers({ [name]: { url: `${mock.origin}${path}`, secret } });
  const shown = JSON.stringify([await test.notify(alerts), test.receivers.problems, test.logged]);
  expect(shown).toContain("HTTP 404: Cannot POST");
  expect(shown).not.toContain("HIDDEN");
});

it("reports a failure as ongoing until another broker has taken its alerts over", async () => {
  using mock = await startMockService('{"errcode":1}');
  const test = new TestReceivers({ webhook: { url: mock.origin } });
  await test.notify(alerts);
  await test.notify(alerts);
  expect(test.receivers.problems).toMatchObject([{ ongoing: true }]);
  await test.notify([]);
  expect(test.receivers.problems).toMatchObject([
    { ongoing: false, summary: "1 attempt to notify webhook failed in the last hour" },
  ]);
});

it("waits until the date in Retry-After", async () => {
  using mock = await startMockService("");
  const headers = { date: "Tue, 14 Nov 2023 10:00:00 GMT", "retry-after": "Tue, 14 Nov 2023 10:02:00 GMT" };
  mock.response = { status: 429, headers, body: "" };
  const test = new TestReceivers({ webhook: { url: mock.origin } });
  await test.notify(alerts);
  expect(await test.notify(alerts, 119_999)).toEqual([]);
  expect(await test.notify(alerts, 1)).toHaveLength(1);
});

it.each([
  ["", { username: "mon", password: "pä:ss" }, "Basic bW9uOnDDpDpzcw=="],
  ["mon:p%C3%A4%3Ass@", {}, "Basic bW9uOnDDpDpzcw=="],
  ["mon:unused@", { bearerToken: "a-token" }, "Bearer a-token"],
])("authenticates with %j in the URL and the keys %j, and shows neither", async (user, keys, header) => {
  using mock = await startMockService("");
  mock.response = { status: 401, body: header };
  const test = new TestReceivers({ webhook: { url: mock.origin.replace("//", `//${user}`), ...keys } });
  const [delivery] = await test.notify(alerts);
  expect(mock.requests[0]!.headers.authorization).toBe(header);
  expect(delivery!.answer).toMatch(/^HTTP 401: \w+ <redacted>; check the credentials in alerts.webhook$/);
});
