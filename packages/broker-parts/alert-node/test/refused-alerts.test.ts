import type { Alert, WebhookMessage } from "@mon/alerts";
import type { PostedAlert } from "@mon/alerts/internal";
import { expect, it } from "vitest";
import {
  firing,
  type MockResponse,
  type MockService,
  resolved,
  startMockService,
  TestReceivers,
} from "./support/test-receivers.ts";

const alertsOf = (count: number, summary: string, alertname = "HostDown"): Alert[] =>
  Array.from({ length: count }, (_, i) =>
    firing({ alertname, instance: `${summary}-${i}` }, `${summary}-${i}`),
  );

/** Starts a service that refuses each request with the word `poison`. */
async function startRefusing(refusal: MockResponse, success = ""): Promise<MockService> {
  const service = await startMockService(success);
  service.responseTo = (body) => (body.includes("poison") ? refusal : undefined);
  return service;
}

const acceptedBy = ({ requests }: MockService): string[] =>
  requests.map(({ body }) => body).filter((body) => !body.includes("poison"));
const healthyIn = (service: MockService): string[] =>
  acceptedBy(service)
    .flatMap((body) => [...new Set(body.match(/fine-\d+/g))])
    .sort();
const namesOf = (alerts: readonly Alert[]): string[] =>
  alerts.map(({ labels }) => labels.get("instance")).sort();

it.each([400, 413, 422])(
  "an Alertmanager gets the other alerts when it refuses one with status %i",
  async (status) => {
    using manager = await startRefusing({ status, body: "invalid" });
    const test = new TestReceivers({ alertmanagers: [manager.origin] });
    const healthy = alertsOf(1_500, "fine");
    const alerts = healthy.toSpliced(400, 0, ...alertsOf(1, "poison"));
    await test.notify(alerts);
    expect(healthyIn(manager)).toEqual(namesOf(healthy));
    expect(await test.notify(alerts)).toEqual([]);

    const added = firing({ instance: "new" });
    expect(await test.notify([...alerts, added])).toMatchObject([{ delivered: true, summary: "1 alert" }]);
    expect(test.receivers.problems).toMatchObject([{ ongoing: true, answer: `HTTP ${status}: invalid` }]);
    expect((await test.notify(alerts, 60_000)).map(({ delivered }) => delivered)).toEqual([
      true,
      true,
      false,
    ]);

    manager.responseTo = () => undefined;
    await test.notify(alerts, 60_000);
    expect(test.receivers.haveTold(alerts[400]!)).toBe(true);
    expect(test.receivers.problems).toMatchObject([{ ongoing: false }]);
  },
);

it("many refused alerts cost a limited number of requests, and do not delay an alert with another name", async () => {
  using manager = await startRefusing({ status: 422, body: "" });
  const test = new TestReceivers({ alertmanagers: [manager.origin] });
  const alerts = [...alertsOf(500, "poison", "A"), ...alertsOf(1, "fine", "B")];
  expect(await test.notify(alerts)).toHaveLength(25);
  expect(healthyIn(manager)).toEqual(["fine-0"]);
  expect(await test.notify(alerts)).toEqual([]);
});

it("an Alertmanager that is unavailable gets no parts", async () => {
  using manager = await startRefusing({ status: 503, body: "" });
  const test = new TestReceivers({ alertmanagers: [manager.origin] });
  expect(await test.notify([...alertsOf(1, "poison"), ...alertsOf(3, "fine")])).toHaveLength(1);
});

it("a posted alert is forwarded without a link that is no URL", async () => {
  using manager = await startMockService("");
  const test = new TestReceivers({ alertmanagers: [manager.origin] });
  const links = ["nightly-export.sh", "/graph", "https://ci.example/job/1"];
  // Forwarding reads only the link of a post.
  await test.notify(
    links.map((link) => ({ ...firing({ link }), posted: { generatorUrl: link } as PostedAlert })),
  );
  expect(JSON.parse(manager.requests[0]!.body)).toMatchObject(
    ["", ...links.slice(1)].map((generatorURL) => ({ generatorURL })),
  );
});

it.each([
  ["webhook", { status: 422, body: "" }, ""],
  ["dingtalk", { body: '{"errcode":430102}' }, '{"errcode":0}'],
])(
  "the %s receiver gets the rest of a group once, and the refused alert when it accepts it",
  async (name, refusal, success) => {
    using service = await startRefusing(refusal, success);
    const test = new TestReceivers({ [name]: { url: service.origin } });
    const healthy = alertsOf(3, "fine");
    const alerts = [...alertsOf(1, "poison"), ...healthy];
    await test.notify(alerts);
    expect(await test.notify(alerts, 10_000)).toEqual([]);
    expect(healthyIn(service)).toEqual(namesOf(healthy));
    expect(test.receivers.problems).toMatchObject([{ ongoing: true }]);

    service.responseTo = () => undefined;
    expect(await test.notify(alerts, 60_000)).toMatchObject([
      { delivered: true, alerts: [{ labels: alerts[0]!.labels }] },
    ]);
    expect(test.receivers.problems).toMatchObject([{ ongoing: false }]);
  },
);

it("a later message of the group goes out in one piece, and does not resolve the group while the refused alert fires", async () => {
  using service = await startRefusing({ status: 400, body: "" });
  const test = new TestReceivers({ webhook: { url: service.origin } });
  const [refused, healthy] = [alertsOf(1, "poison"), alertsOf(7, "fine")];
  await test.notify([...refused, ...healthy]);
  const deliveries = await test.notify([...refused, ...healthy.map(resolved)]);
  expect(deliveries.map(({ delivered }) => delivered)).toEqual([false, true, false]);
  const last: WebhookMessage = JSON.parse(acceptedBy(service).at(-1)!);
  expect(last).toMatchObject({ status: "firing", alerts: Array(7).fill({ status: "resolved" }) });
});

it("a group of which a receiver accepts no part is sent again as a whole", async () => {
  using service = await startRefusing({ status: 400, body: "" });
  const test = new TestReceivers({ webhook: { url: service.origin } });
  const alerts = alertsOf(4, "poison");
  await test.notify(alerts);
  service.responseTo = () => undefined;
  expect(await test.notify(alerts, 10_000)).toMatchObject([{ delivered: true, alerts: { length: 4 } }]);
});
