import { Code, createClient } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { collect } from "../../../tools/harness/collect.ts";
import { waiting } from "../../../tools/harness/waiting.ts";

const timeout = 300_000;
const charts = [{ title: "负载", query: 'load1{region="eu"}' }];

let broker: BrokerProcess;
const client = () => createClient(BoardService, broker.transport);
const stored = async (name: string) =>
  (await client().listBoards({})).boards.find((board) => board.name === name);

async function* messagesOf(chunks: readonly Uint8Array[], dryRun: boolean) {
  for (const chunk of chunks) yield { chunk, dryRun };
}

beforeAll(async () => {
  broker = await BrokerProcess.start();
}, timeout);
afterAll(() => broker[Symbol.asyncDispose]());

it("refuses an update or a deletion that is based on an old revision, and audits it", {
  timeout,
}, async () => {
  const { name, revision } = (await client().createBoard({ name: "Shared" })).board!;
  await client().updateBoard({ name, revision, charts });
  await expect(client().updateBoard({ name, revision })).rejects.toMatchObject({ code: Code.Aborted });
  await expect(client().deleteBoard({ name, revision })).rejects.toMatchObject({ code: Code.Aborted });
  await expect(client().createBoard({ name })).rejects.toMatchObject({ code: Code.AlreadyExists });
  await expect(client().createBoard({})).rejects.toMatchObject({ code: Code.InvalidArgument });
  await expect(client().deleteBoard({ name: "Other" })).rejects.toMatchObject({ code: Code.NotFound });
  expect(await stored(name)).toMatchObject({ charts });
  const audited = /"operation":"mon.v1.BoardService\/DeleteBoard","request":\{"name":"Shared"/;
  await vi.waitFor(() => expect(broker.stdout).toMatch(audited), waiting);
});

it("keeps a board when the broker is killed", { timeout }, async () => {
  const { name, revision } = (await client().createBoard({ name: "Draft" })).board!;
  const { board } = await client().updateBoard({ name, revision, newName: "Kept", charts });
  broker = await broker.restart();
  expect([await stored("Draft"), await stored("Kept")]).toEqual([undefined, board]);
});

it("restores missing boards from a backup, and leaves the others as they are", { timeout }, async () => {
  const lost = (await client().createBoard({ name: "Lost", charts })).board!;
  const edited = (await client().createBoard({ name: "Edited", charts })).board!;
  const pieces: Uint8Array[] = [];
  for await (const { chunk } of broker.admin.backup({})) pieces.push(chunk);
  await client().deleteBoard({ name: lost.name, revision: lost.revision });
  await client().updateBoard({ name: edited.name, revision: edited.revision, charts: [] });
  const restore = (chunks: Uint8Array[], dryRun = false) => broker.admin.restore(messagesOf(chunks, dryRun));

  await expect(restore(pieces.slice(0, -1))).rejects.toMatchObject({ code: Code.InvalidArgument });
  expect((await restore(pieces, true)).added).toEqual({ boards: 1 });
  expect(await stored("Lost")).toBeUndefined();
  expect((await restore(pieces)).added).toEqual({ boards: 1 });
  expect([await stored("Lost"), await stored("Edited")]).toMatchObject([{ charts }, { charts: [] }]);
  expect((await restore(pieces)).added).toEqual({ boards: 0 });
});

it("keeps a layout through an update of its charts, a restart and a restore", { timeout }, async () => {
  const name = "Panels";
  const panels = [
    { type: "gauge", min: 0, thresholds: [{ tone: "good" }], queries: [{ expr: "up", legend: "{{job}}" }] },
  ];
  const layout = { rows: [{ title: "Row", panels }], variables: [{ name: "job", label: "job" }] };
  await client().createBoard({ name, layout });
  const listed = (await stored(name))!;
  const { revision } = (
    await client().updateBoard({ name, revision: listed.revision, charts: listed.charts })
  ).board!;
  broker = await broker.restart();
  const pieces = (await collect(broker.admin.backup({}))).map(({ chunk }) => chunk);
  await client().deleteBoard({ name, revision });
  await broker.admin.restore(messagesOf(pieces, false));
  expect((await client().getBoard({ name })).board).toMatchObject({ layout });
});

it("converts a dashboard that is larger than other HTTP bodies may be", { timeout }, async () => {
  const response = await fetch(`${broker.httpUrl}/mon.v1.BoardService/ConvertGrafanaDashboard`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ json: '{"title":"Large","panels":[]}'.padEnd(2_000_000) }),
  });
  expect(await response.json()).toMatchObject({ name: "Large" });
});
