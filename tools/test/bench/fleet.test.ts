import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, it } from "vitest";
import {
  differenceOf,
  referenceValues,
  sourceOf,
  valuesOfResponse,
} from "../../bench/queries/fleet/answers.ts";
import { load, requestsOf } from "../../bench/queries/fleet/load.ts";
import { questionsOf } from "../../bench/queries/fleet/questions.ts";
import { seriesOf, timestampsOf } from "../../bench/queries/fleet/workload.ts";

const fleet = { hosts: 20, scrapes: 120, intervalMs: 60_000, endMs: Date.UTC(2026, 0, 1), prefix: "" };

it("the workload is frozen: figures of different commits are comparable only while this checksum holds", () => {
  const hash = createHash("sha256").update(JSON.stringify(questionsOf(fleet)));
  for (const request of requestsOf(fleet)) hash.update(request);
  expect(hash.digest("hex")).toMatchInlineSnapshot(
    `"c3926834e6600f8624c40cd91548c15ae8a7aa7b58fbf91d87ecd315d35c0375"`,
  );
});

it("every scrape has 568 series, while devices and hosts are replaced and scrapes are late", () => {
  const day = { ...fleet, scrapes: 1_440 };
  const series = seriesOf(day, 19);
  for (const scrape of [0, 359, 719, 720, 1_439])
    expect(series.filter(({ first, end }) => first <= scrape && scrape < end)).toHaveLength(568);
  expect(new Set(series.map(({ labels }) => labels.key)).size).toBe(2 * 568 + 4 * 31);
  const times = timestampsOf(day, 19);
  const late = times.filter((timeMs, i) => (timeMs - times[0]!) / 60_000 !== i);
  expect(late.length).toBeGreaterThan(300);
});

it("a wrong, a missing and an additional value each count as a difference", async () => {
  const timeMs = fleet.endMs;
  const reference = await referenceValues(sourceOf(fleet), {
    kind: "instant",
    query: "count by (region) (node_load1)",
    timeMs,
  });
  const result = Object.entries({ r0: 4, r1: 4, r2: 4, r3: 5, other: 4 }).map(([region, count]) => ({
    metric: { region },
    value: [timeMs / 1_000, String(count)],
  }));
  const got = valuesOfResponse(JSON.stringify({ data: { result } }));
  expect(differenceOf(reference, got, 1e-9)).toEqual({ values: 6, different: 3 });
});

it("loading repeats requests after an overload and after a closed connection, and stops at a refusal", async () => {
  const small = { ...fleet, hosts: 1, scrapes: 2 };
  const statuses = [503, undefined, 204, 400];
  const bodies: Buffer[] = [];
  await using server = createServer(async (request, response) => {
    bodies.push(await buffer(request));
    const status = statuses.shift();
    if (status === undefined) request.socket.destroy();
    else response.writeHead(status).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  await load(url, small);
  const [body] = requestsOf(small);
  expect(bodies).toEqual([body, body, body]);
  await expect(load(url, small)).rejects.toThrow("refused a write: 400");
});
