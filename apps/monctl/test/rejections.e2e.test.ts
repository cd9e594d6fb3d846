import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { runToEnd } from "./support/run.ts";

it("names the sender, the reason and the remedy of a rejection", { timeout: 300_000 }, async () => {
  await using broker = await BrokerProcess.start();
  const monctl = (...args: string[]) => runToEnd([...args, "--broker", broker.address]);
  const samples = [{ name: "load", value: Number.NaN }];
  await broker.monitor.push({ reports: [{ hostId: "web-1", timestampMs: BigInt(Date.now()), samples }] });

  expect((await monctl("status")).stdout).toMatch(
    /notice: samples from web-1 at 127.0.0.1 were rejected \(value is NaN\): 1 rejection at .*\n +to do: leave the sample out/,
  );
  expect((await monctl("rejections")).stdout).toMatch(
    /\nweb-1 +127.0.0.1 +mon +value_nan +load +1 .*got NaN\n\nvalue_nan: leave the sample out/,
  );
  expect(JSON.parse((await monctl("rejections", "web-1", "--json")).stdout)).toMatchObject({
    rejections: [{ hostId: "web-1", effect: "rejected", reason: "value_nan", metric: "load", count: 1 }],
    partial: false,
  });
  expect(await monctl("rejections", "web-2")).toMatchObject({
    code: 0,
    stdout: "",
    stderr: expect.stringContaining("nothing was refused"),
  });
});
