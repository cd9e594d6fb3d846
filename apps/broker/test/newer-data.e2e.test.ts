import { join } from "node:path";
import { FsmParts } from "@mon/raft";
import { LevelStorage } from "@mon/raft-level";
import { expect, it } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

const newer = Buffer.from(JSON.stringify({ version: 999, format: 999, command: {} }));

it.each([
  ["a command of the cluster", 0],
  ["a part of the shared state", 200],
])(
  "a broker whose Raft log has %s from a newer release says so, and exits with 73 (R33)",
  async (_, part) => {
    await using temp = await TempDirectory.create();
    const args = ["--node-id", "a", "--bootstrap", "--peer-port", "0"];
    await using broker = await BrokerProcess.start({ dataDir: temp.path, args });
    await broker.stop();
    await appendCommand(join(temp.path, "raft"), FsmParts.command(part, newer));

    const { code, stderr } = await runBroker([
      ...args,
      "--data-dir",
      temp.path,
      "--grpc-port",
      "0",
      "--http-port",
      "0",
    ]);
    expect([code, stderr.trimEnd().split("\n")]).toEqual([
      73,
      [expect.stringMatching(/log has data of a newer release: .*upgrade/)],
    ]);
  },
);

async function appendCommand(directory: string, data: Uint8Array): Promise<void> {
  const storage = new LevelStorage({ directory });
  const { lastIndex, hardState } = await storage.log.open();
  const entry = {
    index: lastIndex + 1,
    term: hardState!.term,
    type: "command",
    data,
    timestampMs: Date.now(),
  } as const;
  await storage.log.append({ hardState: hardState!, reset: undefined, entries: [entry] });
  await storage.close();
}
