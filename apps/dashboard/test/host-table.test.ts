import { createRouterTransport } from "@connectrpc/connect";
import { HostService, QueryService } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { Broker } from "../src/api/broker.ts";
import { HostChanges } from "../src/hosts/host-changes.ts";
import { HostTable } from "../src/hosts/host-table.ts";
import { INITIAL_STATE } from "../src/hosts/page-state.ts";

const { signal } = new AbortController();

/** A broker with these hosts, and a record of whose last values it was asked for. */
function brokerWith(hosts: readonly string[], series = 1) {
  const asked: string[][] = [];
  const transport = createRouterTransport((router) => {
    router.service(HostService, {
      findHosts({ pageSize, pageToken }) {
        const first = Number(pageToken);
        const end = first + pageSize;
        const page = hosts.slice(first, end);
        return {
          hosts: page.map((key) => {
            const hostId = key.startsWith("[") ? "" : key;
            return { key, hostId, lastReportMs: hostId === "" ? 0n : 1_000n };
          }),
          total: BigInt(hosts.length),
          nextPageToken: end < hosts.length ? String(end) : "",
        };
      },
    });
    router.service(QueryService, {
      listHosts: ({ prefix }) => ({ hosts: [{ hostId: prefix, series }] }),
      queryHostResources(request) {
        asked.push(request.hosts);
        return {
          hosts: request.hosts
            .filter((hostId) => !hostId.startsWith("room"))
            .map((hostId) => ({ hostId, lastSeenMs: 2_000n, cpu: 0.5 })),
          partial: hosts.includes("damaged"),
          missing: ["block 7 is damaged"],
        };
      },
      queryLatest(request) {
        asked.push(request.hosts);
        const values = [{ sample: { name: "room_temperature_celsius", value: 0.5 } }];
        return { hosts: request.hosts.map((hostId) => ({ hostId, lastSeenMs: 2_000n, values })) };
      },
    });
  });
  return { table: new HostTable(new Broker(transport), new HostChanges(() => 0)), asked };
}

describe("the table of hosts", () => {
  it("has the last values of the hosts on its page, and asks for no others", async () => {
    const hosts = Array.from({ length: 10_000 }, (_, i) => `h${String(i).padStart(5, "0")}`);
    const { table, asked } = brokerWith(hosts);
    const first = await table.read(INITIAL_STATE, 2_000, signal);
    expect([first.total, first.rows.length, first.rows[0]?.vitals.cpu]).toEqual([10_000, 50, 0.5]);
    expect(asked).toEqual([hosts.slice(0, 50)]);
    const second = await table.read({ ...INITIAL_STATE, after: first.next }, 2_000, signal);
    expect(second.rows.map(({ id }) => id)).toEqual(hosts.slice(50, 100));
  });

  it("has the newest metrics of hosts that report other things", async () => {
    const { table } = brokerWith(["a", "room"]);
    const { rows } = await table.read(INITIAL_STATE, 2_000, signal);
    expect(rows[1]?.recent).toEqual([{ name: "room_temperature_celsius", value: 0.5 }]);
  });

  it("does not ask for all values of a host that has very many", async () => {
    const { table, asked } = brokerWith(["room"], 50_000);
    const { rows } = await table.read(INITIAL_STATE, 2_000, signal);
    expect([rows[0]?.recent, asked.length]).toEqual([[], 1]);
  });

  it("asks for no values where no host reports: the broker would give those of all hosts", async () => {
    const { table, asked } = brokerWith(["[10.0.0.7:7410]"]);
    const { rows } = await table.read(INITIAL_STATE, 2_000, signal);
    expect([rows[0]?.freshness, asked]).toEqual(["never", []]);
  });

  it("says what an answer is missing", async () => {
    const { table } = brokerWith(["damaged"]);
    expect((await table.read(INITIAL_STATE, 2_000, signal)).missing).toEqual(["block 7 is damaged"]);
  });
});
