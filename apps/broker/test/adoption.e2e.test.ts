import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import { expect, it } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { monctl } from "./support/monctl.ts";

const boardsOf = ({ transport }: BrokerProcess) => createClient(BoardService, transport);
const boardNames = async (broker: BrokerProcess) =>
  (await boardsOf(broker).listBoards({})).boards.map(({ name }) => name);
const findingsOf = async ({ admin }: BrokerProcess) =>
  (await admin.status({})).findings
    .filter(({ kind }) => kind.startsWith("state_"))
    .map(({ kind, summary }) => `${kind} ${/\w+\.json/.exec(summary)}`);

it("names the files of a broker that has joined, and monctl adopts them", { timeout: 300_000 }, async () => {
  await using cluster = await BrokerCluster.start(["a"]);
  const alone = await cluster.startWith("b", []);
  await boardsOf(alone).createBoard({ name: "Shop" });
  await monctl(alone, "alert", "silence", "job=db", "--for", "1h", "--comment", "a test");
  await alone.stop();
  const file = join(alone.dataDir, "boards.json");
  const whole = await readFile(file);
  await writeFile(file, whole.subarray(0, -3));

  const joined = await cluster.add("b");
  await cluster.settled(["a", "b"]);
  expect(await findingsOf(joined)).toEqual(["state_damaged boards.json", "state_unadopted alerts.json"]);
  await expect(monctl(joined, "adopt", "--dry-run")).rejects.toMatchObject({
    stdout: expect.stringMatching(/would add: \S+ \{job="db"\} a test/),
    stderr: expect.stringContaining(`cannot read ${file}`),
  });
  await writeFile(file, whole);
  await expect.poll(() => findingsOf(joined), waiting).toContain("state_unadopted boards.json");
  await expect(monctl(joined, "adopt")).rejects.toThrow("--yes");
  expect(await boardNames(joined)).toEqual([]);

  expect(await monctl(joined, "adopt", "--without", "silences", "--yes")).toMatch(/left out: .*added: Shop/s);
  await expect.poll(() => boardNames(cluster.broker("a")), waiting).toEqual(["Shop"]);
  expect([(await joined.alerts.listSilences({})).silences, await findingsOf(joined)]).toEqual([[], []]);
});
