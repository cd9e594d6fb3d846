import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { Code, createClient } from "@connectrpc/connect";
import { AccessRole, BoardService } from "@mon/proto";
import { verifyBackup } from "@mon/store/backup";
import { expect, it } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

// The fixtures are never written again: a new version of a format gets a new file.
const fixture = (name: string): string => join(import.meta.dirname, "fixtures/formats", name);
/** The admin's token of the standalone broker that wrote the first two, which existed only for this purpose. */
const token = "mon_8d4dd863effe2e70_Ko7dcBaTXedDZPKC13JZg1hf0OLTV966hJLXeNsWAPQ";
const headers = { authorization: `Bearer ${token}` };
const timeout = 300_000;

async function expectTokens(broker: BrokerProcess): Promise<void> {
  await expect(broker.admin.status({})).rejects.toMatchObject({ code: Code.Unauthenticated });
  expect((await broker.admin.listTokens({}, { headers })).tokens).toMatchObject([
    { id: "8d4dd863effe2e70", role: AccessRole.ADMIN, createdAtMs: 1_798_404_936_771n, expiresAtMs: 0n },
    {
      id: "d3f48aaef03dde8f",
      role: AccessRole.AGENT,
      hostPattern: "web-*",
      note: "机架 7",
      expiresAtMs: 4_908_804_936_818n,
    },
  ]);
}

it("starts with the tokens of a file in format 1", { timeout }, async () => {
  await using directory = await TempDirectory.create();
  await copyFile(fixture("tokens-1.json"), join(directory.path, "tokens.json"));
  await using broker = await BrokerProcess.start({ dataDir: directory.path });
  await expectTokens(broker);
});

it("restores the boards and the tokens of a backup with documents", { timeout }, async () => {
  await using broker = await BrokerProcess.start({ args: ["--set", "store.kind=memory"] });
  async function* messages() {
    yield { chunk: await readFile(fixture("documents.backup")), withTokens: true };
  }
  expect((await broker.admin.restore(messages())).added).toEqual({ boards: 1, tokens: 2 });
  await expectTokens(broker);
  const { boards } = await createClient(BoardService, broker.transport).listBoards({}, { headers });
  expect(boards).toMatchObject([{ name: "Shop", charts: [{ title: "负载", query: 'load1{region="eu"}' }] }]);
});

it("restores the state in a cluster's scheduled backup, and recovers the cluster from it", {
  timeout,
}, async () => {
  await using broker = await BrokerProcess.start({ args: ["--set", "store.kind=memory"] });
  const file = fixture("scheduled-1.backup");
  const { documents = {} } = (await verifyBackup([await readFile(file)])).header;
  async function* messages(name: string, text: string) {
    yield { name, chunk: Buffer.from(text) };
  }
  for (const name of ["settings", "hosts", "silences", "rules"]) {
    for (const invalid of ["", "null", '{"format":2}'])
      await expect(broker.admin.restoreState(messages(name, invalid))).rejects.toMatchObject({
        code: Code.InvalidArgument,
      });
    expect(await broker.admin.restoreState(messages(name, documents[name]!))).toMatchObject({ added: 1 });
  }
  expect((await broker.hosts.getHost({ key: "db-1" })).host?.labels).toEqual({ rack: "机架 7" });
  const { stdout } = await runBroker([
    "--node-id",
    "a",
    "--data-dir",
    join(broker.directory, "empty"),
    "--recover-cluster",
    file,
  ]);
  expect(stdout).toMatch(
    /tokens \(1\)\n.*settings \(1\), hosts \(\d\), rule files \(1\), silences \(1\), boards \(1\)/,
  );
});
