import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Authority, createKeyPair } from "@mon/certificates";
import { afterAll, describe, expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { type MailServer, startMailServer } from "./support/mail-server.ts";
import type { Settings } from "./support/test-node.ts";
import { firing, TestReceivers } from "./support/test-receivers.ts";

const alerts = [firing({}, "db-7 is down")];
const login = { username: "ann", password: "right-password" };

const validity = { validityMs: 3_600_000, nowMs: Date.now() };
const { authority } = Authority.create({ name: "test", ...validity });
const { publicKey, privateKey } = createKeyPair();
const tls = {
  key: privateKey,
  cert: authority.issue({ publicKey, name: "mail", hosts: ["mail.test"], ...validity }),
};
const temp = await TempDirectory.create();
afterAll(() => temp[Symbol.asyncDispose]());
const caFile = join(temp.path, "ca.pem");
writeFileSync(caFile, authority.certificate);

function sendingTo({ port }: MailServer, settings: Settings = {}, scheme = "smtp"): TestReceivers {
  const email = {
    server: `${scheme}://127.0.0.1:${port}`,
    from: "mon@example.org",
    to: "ann@example.org, bob@example.org",
    ...settings,
  };
  return new TestReceivers({ email, externalUrl: "https://mon.example.org" });
}

it("sends a message with a line for each alert", async () => {
  using server = await startMailServer();
  expect(await sendingTo(server).notify(alerts)).toMatchObject([
    { delivered: true, partial: false, answer: "250 taken as 42" },
  ]);
  const [message] = server.messages;
  expect(message).toMatch(/^Subject: HostDown: 1 firing$/m);
  expect(message).toMatch(/^To: ann@example.org, bob@example.org$/m);
  expect(message).toContain("firing: db-7 is down\nhttps://mon.example.org/#/alerts/");
});

describe("a server without TLS", () => {
  it.each([
    [login, "alerts.email.allowCleartextPassword"],
    [{ tls: { startTls: "required" } }, "alerts.email.tls.startTls"],
  ])("gets neither password nor message with %j", async (settings, advice) => {
    using server = await startMailServer();
    expect(await sendingTo(server, settings).notify(alerts)).toMatchObject([
      { delivered: false, answer: expect.stringContaining(advice) },
    ]);
    expect([server.logins, server.messages]).toEqual([[], []]);
  });

  it("gets the password if that is allowed", async () => {
    using server = await startMailServer();
    await sendingTo(server, { ...login, allowCleartextPassword: true }).notify(alerts);
    expect(server.logins).toEqual(["ann right-password"]);
  });
});

describe.each(["smtp", "smtps"])("an %s server with a certificate of its own", (scheme) => {
  const options = { tls, isImplicitTls: scheme === "smtps" };

  it.each([
    [{}, "alerts.email.tls.caFile"],
    [{ caFile }, "alerts.email.tls.serverName"],
  ])("does not get the password until it is verified (%#)", async (settings, advice) => {
    using server = await startMailServer(options);
    const [delivery] = await sendingTo(server, { ...login, tls: settings }, scheme).notify(alerts);
    expect([delivery?.answer, server.logins]).toEqual([expect.stringContaining(advice), []]);
  });

  it.each([{ caFile, serverName: "mail.test" }, { insecureSkipVerify: true }])(
    "gets password and message over TLS (%#)",
    async (settings) => {
      using server = await startMailServer(options);
      await sendingTo(server, { ...login, tls: settings }, scheme).notify(alerts);
      expect([server.logins, server.messages.length]).toEqual([["ann right-password (TLS)"], 1]);
    },
  );
});

it("ignores an offer of STARTTLS when that is off", async () => {
  using server = await startMailServer({ tls });
  expect(await sendingTo(server, { tls: { startTls: "off" } }).notify(alerts)).toMatchObject([
    { delivered: true },
  ]);
});

it("does not show a password that the server repeats", async () => {
  using server = await startMailServer();
  const test = sendingTo(server, {
    username: "ann",
    password: "wrong-password",
    allowCleartextPassword: true,
  });
  expect((await test.notify(alerts))[0]?.answer).toBe("Invalid login: 535 rejected: AUTH PLAIN <redacted>");
});

it("reports a rejected recipient until a message reaches all, and does not write to the others again", async () => {
  using server = await startMailServer();
  server.rejections.set("bob@example.org", "550 no such user");
  const test = sendingTo(server);
  expect(await test.notify(alerts)).toMatchObject([{ delivered: true, partial: true }]);
  expect(await test.notify(alerts, 7_200_000)).toEqual([]);
  expect(test.receivers.problems).toMatchObject([
    { ongoing: true, answer: expect.stringContaining("bob@example.org was rejected: 550 no such user") },
  ]);
  server.rejections.clear();
  await test.receivers.sendTest(["e-mail"], new AbortController().signal);
  expect(test.receivers.problems).toEqual([]);
});

it("retries only the recipients that were rejected temporarily", async () => {
  using server = await startMailServer();
  server.rejections.set("bob@example.org", "450 greylisted");
  const test = sendingTo(server);
  expect(await test.notify(alerts)).toMatchObject([{ partial: true }]);
  expect(await test.notify(alerts, 60_000)).toMatchObject([{ delivered: false }]);
  server.rejections.clear();
  expect(await test.notify(alerts, 300_000)).toMatchObject([{ delivered: true, partial: false }]);
  expect(await test.notify(alerts, 3_600_000)).toEqual([]);
  expect([server.recipients, test.receivers.problems]).toEqual([["ann@example.org", "bob@example.org"], []]);
});
