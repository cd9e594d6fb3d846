import { expect, it } from "vitest";
import { ChunkMaker } from "../src/index.ts";
import { readAll, report } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

/** Its merges wait until they are released. */
class HeldMaker extends ChunkMaker {
  readonly release = Promise.withResolvers<void>();

  override async rewrite(job: Parameters<ChunkMaker["rewrite"]>[0]): ReturnType<ChunkMaker["rewrite"]> {
    await this.release.promise;
    return await super.rewrite(job);
  }
}

it("acknowledges while a merge hangs, shows the backlog, and makes senders wait when it is too long", async () => {
  const maker = new HeldMaker();
  // Each write closes a generation, and only one write may wait.
  const options = { generationBytes: 1, maxQueuedBytes: 1 };
  const store = await openStore(await temporaryDirectory(), { maker, options });
  let written = 0;
  const write = async () => (await store.write([report("a", t0 + written++, { up: 1 })]))[0]!;
  const backlog = async () => (await store.stats()).segments!.backlog;
  try {
    // 49 segments, a generation whose flush waits, and the active one.
    while (written < 51) expect(await write()).toMatchObject({ status: "stored" });
    await expect.poll(backlog).toBe(49);
    const waiting = write();
    expect(await write()).toMatchObject({ status: "retry" });
    expect(await backlog()).toBe(49);

    maker.release.resolve();
    expect(await waiting).toMatchObject({ status: "stored" });
    await store.pack(0);
    expect(await backlog()).toBe(0);
    expect((await readAll(store, "a")).points).toHaveLength(52);
  } finally {
    maker.release.resolve();
    await store.close();
    await maker.close();
  }
});
