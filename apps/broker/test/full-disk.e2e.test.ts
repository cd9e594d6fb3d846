import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { hasSmallDisks, SmallDisk } from "../../../tools/harness/small-disk.ts";

const request = (broker: BrokerProcess, path: string, init?: RequestInit) =>
  fetch(`${broker.httpUrl}${path}`, init);
const readiness = async (broker: BrokerProcess) => (await request(broker, "/readyz")).text();

async function count(broker: BrokerProcess, name: string) {
  const response = await request(broker, `/api/v1/query?query=count_over_time(${name}[1h])`);
  const { data, warnings } = JSON.parse(await response.text());
  return warnings ?? (data && Number(data.result[0]?.value[1] ?? 0));
}

describe.runIf(hasSmallDisks)("on a disk that another program keeps full", () => {
  it.each([
    ["a standalone broker", []],
    ["a member of a cluster", ["--bootstrap", "--peer-port", "0"]],
  ])("%s starts, answers queries, deletes, and names the cause (P7, D3)", async (_, args) => {
    await using disk = await SmallDisk.mount(128);
    const options = { dataDir: join(disk.path, "data"), args };
    await using first = await BrokerProcess.start(options);
    await expect.poll(() => readiness(first)).toMatch(/^serving/);
    const nowMs = Date.now();
    const timestamps = Array.from({ length: 2_000 }, (_, i) => nowMs - 1_000 * (2_000 - i));
    for (const name of ["kept", "one", "two"]) {
      const metric = { __name__: name, instance: "web-1" };
      const body = JSON.stringify({ metric, timestamps, values: timestamps.map(Math.sin) });
      expect((await request(first, "/api/v1/import", { method: "POST", body })).ok).toBe(true);
    }
    const remove = async (broker: BrokerProcess, name: string) =>
      (await request(broker, `/api/v1/admin/tsdb/delete_series?match[]=${name}`, { method: "POST" })).status;

    await disk.fill();
    await expect.poll(() => remove(first, "one")).toBe(204);
    expect([await count(first, "kept"), await count(first, "one")]).toEqual([2_000, 0]);
    await first.stop();

    await disk.fill();
    await using second = await BrokerProcess.start(options);
    await expect.poll(() => count(second, "kept")).toBe(2_000);
    expect(await remove(second, "two")).toBe(204);
    expect([await count(second, "kept"), await count(second, "two")]).toEqual([2_000, 0]);
    expect(await readiness(second)).toContain("the disk is full");
    expect(await readiness(second)).not.toContain("brokers answer");

    await disk.free();
    await expect.poll(() => readiness(second)).toMatch(/^serving/);
  });
});
