import { Code, createClient, createRouterTransport } from "@connectrpc/connect";
import { BoardService } from "@mon/proto";
import { agreedBoards, LocalLog } from "@mon/shared-state/internal";
import { expect, it } from "vitest";
import { createBoardService } from "../src/boards/board-service.ts";

it("converting a dashboard gives INVALID_ARGUMENT for bad JSON, and INTERNAL for a programming error", async () => {
  const bug = (): boolean => new Array(-1).length > 0;
  const service = createBoardService(agreedBoards(new LocalLog(() => undefined)), () => 0, bug);
  const client = createClient(
    BoardService,
    createRouterTransport((router) => router.service(BoardService, service)),
  );
  const convert = (json: string): Promise<unknown> => client.convertGrafanaDashboard({ json });
  const deep = `${"[".repeat(100_000)}${"]".repeat(100_000)}`;
  const overflowing = `{"panels":[{"type":"table","targets":[{"expr":"up"}],"fieldConfig":{"defaults":{"custom":{"displayMode":${deep}}}}}]}`;
  for (const json of ["{", "{}", '{"layout":{"rows":[1]}}', overflowing])
    await expect(convert(json)).rejects.toMatchObject({ code: Code.InvalidArgument });
  await expect(convert('{"panels":[]}')).rejects.toMatchObject({ code: Code.Internal });
});
