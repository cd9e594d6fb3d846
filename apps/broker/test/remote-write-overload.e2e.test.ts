import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { intervalMs, scrapeWrites } from "../../../tools/harness/scrape-writes.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { ask } from "./support/prometheus.ts";

const heldStore = import.meta.resolve("./support/held-store.ts");
const MiB = 2 ** 20;

it.runIf(process.env.MON_TEST === "full")(
  "senders of remote write are slowed while the store stalls, memory stays flat, and nothing is dropped",
  { timeout: 900_000 },
  async () => {
    // Requests of 1.3 MB after decompression.
    const scrapes = 60;
    const bodies = scrapeWrites(10, scrapes, Date.now() - scrapes * intervalMs);
    await using broker = await BrokerProcess.start({
      preload: [heldStore],
      args: ["--set", "intake.bytesInFlightMax=8MiB"],
    });
    const headers = { "content-type": "application/x-protobuf", "content-encoding": "snappy" };
    let refusals = 0;
    const send = async (body: Uint8Array): Promise<void> => {
      for (;;) {
        const response = await fetch(`${broker.httpUrl}/api/v1/write`, {
          method: "POST",
          headers,
          body: body as Buffer<ArrayBuffer>,
        });
        const text = await response.text();
        if (response.status === 204) return;
        expect([response.status, response.headers.get("retry-after")], text).toEqual([503, "1"]);
        refusals++;
      }
    };
    const sent = Promise.all(bodies.map(send));
    const refused = (rounds: number): Promise<unknown> =>
      Promise.race([
        sent,
        vi.waitFor(() => expect(refusals).toBeGreaterThanOrEqual(rounds * scrapes), {
          ...waiting,
          timeout: 300_000,
        }),
      ]);
    await refused(2);
    const before = broker.residentBytesMax;
    // These would be over 200 MB, if the broker kept them.
    await refused(5);
    expect(broker.residentBytesMax - before).toBeLessThan(100 * MiB);

    broker.signal("SIGUSR2");
    await sent;
    const query = "sum(count_over_time(node_cpu_seconds_part0_total[1h]))";
    const { data } = await ask(broker.httpUrl, query, Date.now() / 1_000);
    expect(data.result).toMatchObject([{ value: [expect.any(Number), `${10 * 32 * scrapes}`] }]);
    const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
    expect(metrics).not.toMatch(/^mon_protocol_rejections_total\{(?!.*unavailable).*\} [1-9]/m);
  },
);
