import { Code } from "@connectrpc/connect";
import { LocalLog } from "@mon/shared-state";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import {
  hasAlertmanager,
  type RunningAlertmanager,
  startAlertmanager,
} from "../../../../tools/harness/alertmanager.ts";
import { openAgreement } from "../src/agreement.ts";
import { Silences } from "../src/silences.ts";
import { configOf, TestNode } from "./support/test-node.ts";

const hour = 3_600_000;

async function call<Answer>(url: string, path: string, body?: unknown): Promise<Answer> {
  const post = {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  };
  return (await (await fetch(`${url}/api/v2/${path}`, body === undefined ? {} : post)).json()) as Answer;
}

/** Returns whether an Alertmanager silences an alert with these labels. */
async function isSilenced({ url }: RunningAlertmanager, labels: Record<string, string>): Promise<boolean> {
  const body = JSON.stringify([{ labels }]);
  await fetch(`${url}/api/v2/alerts`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body,
  });
  const filter = Object.entries(labels).map(([name, value]) => `filter=${name}="${value}"`);
  const [alert] = await call<{ status: { state: string } }[]>(url, `alerts?${filter.join("&")}`);
  return alert!.status.state === "suppressed";
}

function silenceOf(job: string) {
  return { matchers: [{ label: "job", type: "=", value: job }], endsAtMs: BigInt(Date.now() + hour) };
}

describe.runIf(hasAlertmanager)("with Alertmanagers", () => {
  let first: RunningAlertmanager;
  let second: RunningAlertmanager;
  let test: TestNode;
  beforeAll(async () => {
    [first, second] = await Promise.all([startAlertmanager(), startAlertmanager()]);
  });
  afterAll(() => Promise.all([first, second].map((one) => one[Symbol.asyncDispose]())));
  beforeEach(async () => {
    test = await TestNode.start();
    test.clock.set(Date.now());
    test.set({ alertmanagers: [first.url, second.url] });
  });
  afterEach(() => test[Symbol.asyncDispose]());

  it("a silence is made at each, listed once, and ended at each", async () => {
    const matchers = [
      { label: "job", type: "=", value: "all" },
      { label: "instance", type: "=~", value: "db-.*" },
      { label: "severity", type: "!=", value: "page" },
      { label: "zone", type: "!~", value: "a|b" },
    ];
    const asked = { ...silenceOf("all"), matchers, createdBy: "ann", comment: "moving" };
    const { silence, problems } = await test.client.createSilence({ silence: asked });
    expect(problems).toEqual([]);
    const labels = { job: "all", instance: "db-7" };
    for (const one of [first, second]) expect(await isSilenced(one, labels)).toBe(true);
    for (const other of [{ instance: "web-1" }, { severity: "page" }, { zone: "a" }])
      expect(await isSilenced(first, { ...labels, ...other })).toBe(false);

    // A broker that has no copy of the silence lists it from the Alertmanager, with the same id.
    await using other = await TestNode.start();
    other.set({ alertmanagers: [first.url] });
    for (const { client } of [test, other]) {
      const { silences } = await client.listSilences({});
      expect(silences.filter(({ comment }) => comment === "moving")).toMatchObject([
        { ...asked, id: silence!.id },
      ]);
    }

    await test.client.endSilence({ id: silence!.id });
    for (const one of [first, second])
      expect(await isSilenced(one, { ...labels, instance: "db-8" })).toBe(false);
  });

  it("an update replaces the copy at an Alertmanager", async () => {
    const config = { ...configOf({}).alerts, alertmanagers: [first.url] };
    const silences = new Silences({
      agreement: openAgreement(new LocalLog(() => undefined), Date.now),
      config: () => config,
      now: Date.now,
    });
    const matchers = [{ label: "job", type: "=", value: "updated" }] as const;
    const silence = {
      id: crypto.randomUUID(),
      matchers,
      startsAtMs: Date.now(),
      endsAtMs: Date.now() + hour,
      createdBy: "",
      comment: "",
    };
    await silences.create({ ...silence, endsAtMs: silence.endsAtMs + hour });
    await silences.update(silence);
    expect(await call(first.url, "silences?filter=job=updated")).toMatchObject([
      { status: { state: "active" }, endsAt: new Date(silence.endsAtMs).toISOString() },
      { status: { state: "expired" } },
    ]);
  });

  it("one that was made at an Alertmanager is listed, and can be ended", async () => {
    const { silenceID: id } = await call<{ silenceID: string }>(second.url, "silences", {
      matchers: [{ name: "job", value: "theirs", isRegex: false }],
      startsAt: new Date(),
      endsAt: new Date(Date.now() + hour),
      createdBy: "bob",
      comment: "there",
    });
    expect((await test.client.listSilences({})).silences.find((one) => one.id === id)).toMatchObject({
      createdBy: "bob",
      matchers: silenceOf("theirs").matchers,
    });
    expect(await test.client.endSilence({ id })).toMatchObject({ silence: { id }, problems: [] });
    expect(await isSilenced(second, { job: "theirs" })).toBe(false);
    await expect(test.client.endSilence({ id: "x" })).rejects.toMatchObject({ code: Code.NotFound });
  });

  it("answers name one that fails, and a silence that none takes is not made", async () => {
    test.set({ alertmanagers: [`${first.url}/wrong`, second.url] });
    const failed = { problems: [expect.stringMatching(/^Alertmanager .*\/wrong did not .*: HTTP 404/)] };
    const created = await test.client.createSilence({ silence: silenceOf("some") });
    expect([created, await isSilenced(second, { job: "some" })]).toMatchObject([failed, true]);
    expect(await test.client.listSilences({})).toMatchObject(failed);
    expect(await test.client.endSilence({ id: created.silence!.id })).toMatchObject(failed);

    test.set({ alertmanagers: [`${first.url}/wrong`] });
    await expect(test.client.createSilence({ silence: silenceOf("none") })).rejects.toThrow("HTTP 404");
    expect((await test.client.listSilences({})).silences).toMatchObject([{ id: created.silence!.id }]);
  });

  it("alerts can be silenced while the brokers have no majority", async () => {
    const agreement = openAgreement(new LocalLog(() => undefined), Date.now);
    agreement.propose = () => Promise.reject(new Error("no leader"));
    const silences = new Silences({
      agreement,
      config: () => ({ alertmanagers: [first.url] }),
      now: Date.now,
    });
    const { problems } = await silences.create({
      id: crypto.randomUUID(),
      createdBy: "",
      comment: "",
      startsAtMs: Date.now(),
      matchers: [{ label: "job", type: "=", value: "minority" }],
      endsAtMs: Date.now() + hour,
    });
    expect(problems).toEqual([expect.stringMatching(/^only Alertmanager has the change: .*no leader$/)]);
    expect(await isSilenced(first, { job: "minority" })).toBe(true);
  });
});
