import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";

/** Waits for a list of the Prometheus API to have one entry, and returns that. */
function onlyEntry(broker: BrokerProcess, path: string, list: string) {
  return vi.waitFor(async () => {
    const { data } = JSON.parse(await (await fetch(`${broker.httpUrl}/api/v1/${path}`)).text());
    expect(data[list]).toHaveLength(1);
    return data[list][0];
  }, waiting);
}

it.concurrent.each(["embedded", "packed", "plain"])(
  "a pending alert continues after kill -9, in the %s store",
  async (store) => {
    await using temp = await TempDirectory.create();
    const rules = join(temp.path, "rules.yaml");
    await writeFile(rules, "groups: [{ name: g, rules: [{ alert: Slow, expr: vector(1), for: 1h }] }]\n");
    await using redis = store === "embedded" ? undefined : await startDeployment("standalone");
    const args = [
      `alerts.ruleFiles=["${rules}"]`,
      "alerts.everyMs=1s",
      "alerts.starterRules=false",
      ...(redis === undefined ? [] : [...redisSettings(redis), `store.redis.layout=${store}`]),
    ].flatMap((setting) => ["--set", setting]);
    const options = { args, dataDir: join(temp.path, "data") };
    await using first = await BrokerProcess.start(options);
    const { activeAt } = await onlyEntry(first, "alerts", "alerts");
    for (const name of ["ALERTS", "ALERTS_FOR_STATE"])
      await onlyEntry(first, `query?query=${name}`, "result");
    await first.kill();

    await using second = await BrokerProcess.start(options);
    expect(await onlyEntry(second, "alerts", "alerts")).toMatchObject({ state: "pending", activeAt });
  },
);

it("status names an invalid rule file before the first evaluation", async () => {
  await using temp = await TempDirectory.create();
  const rules = join(temp.path, "rules.yaml");
  await writeFile(rules, "groups: []\n", "utf16le");
  const args = [`alerts.ruleFiles=["${rules}"]`, "alerts.everyMs=10m"].flatMap((setting) => [
    "--set",
    setting,
  ]);
  await using broker = await BrokerProcess.start({ args });
  await expect
    .poll(async () => (await fetch(`${broker.httpUrl}/readyz`)).text(), waiting)
    .toContain("none of its rules is in force");
});
