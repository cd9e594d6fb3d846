import { createClient } from "@mon/client";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { offsetClock } from "./support/offset-clock.ts";

it("range queries see a host's state, its clock, the reports that it lost, and the broker's metrics", async () => {
  const args = ["alerts.everyMs=1s", "agents.heartbeatIntervalMs=1s"].flatMap((one) => ["--set", one]);
  await using broker = await BrokerProcess.start({ args });
  const clock = offsetClock(() => -3_600_000);
  const brokers = [`http://127.0.0.1:${broker.grpcPort}`];
  await using client = createClient({ brokers, bufferReportsMax: 1 }, { clock });
  for (let i = 0; i < 4; i++)
    client.report({ hostId: "db-1", timestampMs: Date.now(), samples: [{ name: "load", value: i }] });
  client.start();
  await client.register({ hostId: "db-1", agentName: "test", agentVersion: "1.0.0" });

  const queries = [
    'mon_host_up{instance="db-1"} == 1',
    'mon_host_status{instance="db-1", state="healthy"}',
    'abs(mon_host_clock_offset_seconds{instance="db-1"} + 3600) < 600',
    'mon_host_reports_dropped_total{instance="db-1"} == 3',
    "mon_ready == 1",
  ];
  for (const query of queries) {
    await vi.waitFor(async () => {
      const end = Date.now() / 1_000;
      const range = new URLSearchParams({ query, start: `${end - 300}`, end: `${end}`, step: "1" });
      const answer = await (await fetch(`${broker.httpUrl}/api/v1/query_range?${range}`)).json();
      expect(answer, query).toMatchObject({ data: { result: [{}] } });
    }, waiting);
  }
  // The broker becomes a host itself when it first stores the history of db-1, which may be between the two calls.
  await vi.waitFor(async () => {
    const { hosts, hostsTotal } = await broker.query.listHosts({});
    expect(hosts.map(({ hostId }) => hostId)).not.toContainEqual(expect.stringContaining("mon-rules"));
    const counted = BigInt(hosts.length);
    expect([hostsTotal, (await broker.admin.status({})).store!.hosts]).toEqual([counted, counted]);
  }, waiting);
});
