import type { ServerResponse } from "node:http";
import { providerConformance } from "@mon/hostmgr/conformance";
import { describe, expect, it } from "vitest";
import { WebhookProvider, type WebhookProviderOptions } from "../../src/index.ts";
import { HastyClock } from "../support/hasty-clock.ts";
import { webhookReceiver } from "../support/webhook-receiver.ts";

const secret = "a secret of thirty-two characters";
const ranges = ["127.0.0.0/8"];
const { signal } = new AbortController();
const request = { nodeId: "b4", key: "k1-1" };

providerConformance("WebhookProvider", async () => {
  const receiver = await webhookReceiver(secret);
  const { url, brokers } = receiver;
  const provider = (): WebhookProvider => new WebhookProvider({ url, secret, ranges });
  return {
    providers: [provider(), provider()],
    count: async () => (await brokers.list({ signal })).length,
    end: () => receiver[Symbol.asyncDispose](),
  };
});

/** Requests a broker from a receiver with the given behaviour, and returns what was observed. */
async function createWhile(
  interfere: (response: ServerResponse, count: number) => boolean,
  more: Partial<WebhookProviderOptions> = {},
): Promise<{ outcome: string; waits: number[]; made: number; bodies: Set<string>; keys: Set<unknown> }> {
  let count = 0;
  await using receiver = await webhookReceiver(secret, (response) => interfere(response, ++count));
  const clock = new HastyClock(1_767_225_600_000);
  const provider = new WebhookProvider({ url: receiver.url, secret, ranges, clock, ...more });
  const outcome = await provider.create(request, { signal }).then(
    () => "taken",
    ({ code, message }) => `${code}: ${message}`,
  );
  return {
    outcome,
    waits: clock.waits,
    made: receiver.brokers.made,
    bodies: new Set(receiver.requests.map(({ body }) => body)),
    keys: new Set(receiver.requests.map(({ headers }) => headers["idempotency-key"])),
  };
}

function answering(status: number, headers: Record<string, string> = {}): (response: ServerResponse) => true {
  return (response) => {
    response.writeHead(status, headers).end();
    return true;
  };
}

describe("a webhook", () => {
  it("is signed over time and body, and names its request", async () => {
    await using receiver = await webhookReceiver(secret);
    const clock = new HastyClock(1_767_225_600_000);
    await new WebhookProvider({ url: receiver.url, secret, ranges, clock }).create(request, { signal });
    expect(receiver.requests).toMatchObject([
      {
        body: '{"action":"create","nodeId":"b4","key":"k1-1"}',
        headers: {
          "idempotency-key": "create-k1-1",
          "mon-timestamp": "1767225600000",
          // printf '%s' '1767225600000.{"action":…}' | openssl dgst -sha256 -hmac 'a secret of thirty-two characters'
          "mon-signature": "87cde75ffbcb42fa9cd27b0d6fa08c94509ff03c15a3450d81bb19de4b320981",
        },
      },
    ]);
  });

  it("is sent again after 429 and 5xx, as the same request, after the pause that was asked for", async () => {
    const date = new Date(1_767_225_609_000).toUTCString();
    const seen = await createWhile((response, count) => {
      if (count === 1) return answering(503)(response);
      if (count === 2) return answering(429, { "retry-after": "3" })(response);
      return count === 3 && answering(500, { "retry-after": date })(response);
    });
    expect(seen).toMatchObject({ outcome: "taken", waits: [500, 3_000, 5_500], made: 1 });
    expect([seen.bodies.size, [...seen.keys]]).toEqual([1, ["create-k1-1"]]);
  });

  it("fails after four attempts, and at once when the pause is long", async () => {
    expect(await createWhile(answering(502))).toMatchObject({
      outcome: "PROVIDER_UNAVAILABLE: the service answered with status 502",
      waits: [500, 1_000, 2_000],
    });
    expect(await createWhile(answering(429, { "retry-after": "60" }))).toMatchObject({
      outcome: "PROVIDER_UNAVAILABLE: the service asked for a pause of another 60000 ms",
      waits: [],
    });
  });

  it("is sent again when there was no answer in time", async () => {
    const { outcome, waits } = await createWhile((_, count) => count === 1, { timeoutMs: 500 });
    expect([outcome, waits[0]]).toEqual(["taken", 500]);
  });

  it.each([
    ["a redirect", answering(307, { location: "http://127.0.0.1:1/" }), "got 307"],
    ["a refusal", answering(403), "got 403"],
  ])("treats %s as a refusal", async (_, interfere, expected) => {
    const { outcome, waits } = await createWhile(interfere);
    expect(outcome).toBe(`PROVIDER_REFUSED: expected status 200 to 299, ${expected}`);
    expect(waits).toEqual([]);
  });

  it("may answer with a byte order mark, as .NET does", async () => {
    await using receiver = await webhookReceiver(secret, (response) => {
      response.end('\ufeff{"state":"present"}');
      return true;
    });
    const provider = new WebhookProvider({ url: receiver.url, secret, ranges });
    expect(await provider.look("b4", { signal })).toBe("present");
  });

  it("does not connect to a refused address", async () => {
    const { outcome, made } = await createWhile(() => false, { ranges: undefined });
    expect(outcome).toContain("PROVIDER_REFUSED: 127.0.0.1 is ");
    expect(made).toBe(0);
  });

  it("needs a valid URL and secret", () => {
    expect(() => new WebhookProvider({ url: "ftp://x", secret })).toThrow(RangeError);
    expect(() => new WebhookProvider({ url: "http://x", secret: "short" })).toThrow("got 5");
  });
});
