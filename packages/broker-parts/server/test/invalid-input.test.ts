import { Code, createClient, createRouterTransport } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import { LocalLog, LocalPart } from "@mon/shared-state";
import { expect, it } from "vitest";
import { createBoardService } from "../src/boards/board-service.ts";

it("converting a dashboard gives INVALID_ARGUMENT for bad JSON", async () => {
  const service = createBoardService(new LocalLog(() => undefined), () => 0);
  const client = createClient(
    BoardService,
    createRouterTransport((router) => router.service(BoardService, service)),
  );
  const convert = (json: string): Promise<unknown> => client.convertGrafanaDashboard({ json });
  const deep = `${"[".repeat(100_000)}${"]".repeat(100_000)}`;
  const overflowing = `{"panels":[{"type":"table","targets":[{"expr":"up"}],"fieldConfig":{"defaults":{"custom":{"displayMode":${deep}}}}}]}`;
  for (const json of ["{", "{}", '{"layout":{"rows":[1]}}', overflowing])
    await expect(convert(json)).rejects.toMatchObject({ code: Code.InvalidArgument });
});

it("a programming error is not taken for a concurrent change of a board", async () => {
  const propose = async (): Promise<void> => void new Array(-1);
  const service = createBoardService(
    { open: (part) => Object.assign(new LocalPart(part, undefined), { propose }) },
    () => 0,
  );
  const client = createClient(
    BoardService,
    createRouterTransport((router) => router.service(BoardService, service)),
  );
  await expect(client.createBoard({ name: "web" })).rejects.toMatchObject({ code: Code.Internal });
});
