import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { monctl } from "./support/monctl.ts";

it("reaches a broker at an IPv6 address, and refuses a zone id by name", async () => {
  await using broker = await BrokerProcess.start({ args: ["--listen", "::1"] });
  const port = new URL(`http://${broker.address}`).port;
  for (const address of [`http://[::1]:${port}`, `[::1]:${port}`]) {
    const { code, stdout } = await monctl(["status", "--broker", address]);
    expect([code, stdout]).toEqual([0, expect.stringMatching(/ is serving/)]);
  }
  const zoned = await monctl(["status", "--broker", `http://[fe80::1%eth0]:${port}`]);
  expect([zoned.code, zoned.stderr]).toEqual([2, expect.stringContaining("without the zone id %eth0")]);
});
