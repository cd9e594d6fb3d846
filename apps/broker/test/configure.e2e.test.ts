import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Outcome } from "@mon/proto";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { reportOf, type TestSample } from "./support/reports.ts";

const startMs = Date.now();
const timeout = 300_000;

it("applies at SIGHUP what its file says of reports, without refusing one, and nothing of a file that is not valid", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "broker.yaml");
  await writeFile(file, "intake: { nan: reject }\n");
  await using broker = await BrokerProcess.start({ args: ["--config", file] });
  const push = async (hostId: string, at: number, ...samples: TestSample[]): Promise<Outcome> => {
    const reports = Array.from({ length: 20 }, (_, i) => reportOf(hostId, startMs - 20 * at - i, samples));
    return (await broker.monitor.push({ reports })).outcome!;
  };
  /** Pushes samples for a host, and returns the distinct reasons for which they are rejected. */
  const reasonsFor = async (hostId: string): Promise<string[]> => {
    const samples = [
      { name: "hot_celsius", value: 200 },
      { name: "labelled", value: 1, labels: { a: "1", b: "2" } },
      { name: "not_a_number", value: Number.NaN },
      { name: "z_last", value: 1 },
    ];
    const { rejections } = await push(hostId, 0, ...samples);
    return [...new Set(rejections.map(({ name, message }) => `${name}: ${message}`))].sort();
  };

  let isDone = false;
  const load = ["a", "b", "c", "d"].map(async (hostId) => {
    let at = 0;
    for (; !isDone; at++) {
      const outcome = await push(hostId, at, { name: "load", value: at }, { name: "a.b", value: 1 });
      expect(outcome).toMatchObject({ reportsStored: 20, rejections: [], refusals: [] });
    }
    return at;
  });
  expect(await reasonsFor("before")).toEqual(["not_a_number: expected a number, got NaN"]);
  await writeFile(
    file,
    `intake:
  nan: keep
  units: [{ metric: "one.*", unit: ms }]
  ranges: [{ metric: "*_celsius", max: 100, action: drop }]
limits: { labelsMax: 1, seriesPerHostMax: 2 }
store.level.cacheBytes: 2MiB
`,
  );
  broker.signal("SIGHUP");
  await broker.logged("changed, but needs a restart");
  const after = [
    "hot_celsius: expected a value from -Inf to 100, got 200",
    "labelled: expected at most 1 labels, got 2",
  ];
  expect(await reasonsFor("after")).toEqual(after);
  const { rejections } = await push("after", 1, { name: "one.more", value: 1 });
  expect(rejections[0]).toMatchObject({ name: "one_more_milliseconds", message: /has room for/ });
  expect(broker.stdout).toContain(
    '"changed":["intake.units","intake.nan","intake.ranges","limits.seriesPerHostMax","limits.labelsMax"]',
  );
  expect(broker.stdout).toContain('"keys":["store.level.cacheBytes"]');

  await writeFile(file, "intake: { nan: maybe }\n");
  broker.signal("SIGHUP");
  await broker.logged("could not read the configuration again");
  expect(broker.stdout).toContain("intake.nan: expected");
  expect(await reasonsFor("after")).toEqual(after);
  isDone = true;
  for (const batches of await Promise.all(load)) expect(batches).toBeGreaterThan(1);
});

it("ends at SIGHUP when it has no file: as that of a terminal that closes should", { timeout }, async () => {
  await using broker = await BrokerProcess.start();
  broker.signal("SIGHUP");
  expect(await broker.exited).toMatchObject({ signal: "SIGHUP" });
});
