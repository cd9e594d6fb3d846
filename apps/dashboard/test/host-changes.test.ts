import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { WatchHostsResponseSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { HostChanges } from "../src/hosts/host-changes.ts";

it("hosts are asked for when one has changed, and rarely otherwise; each time while no stream is heard", async () => {
  let nowMs = 0;
  const changes = new HostChanges(() => nowMs);
  const answers = changes.answers<number>();
  let asked = 0;
  const ask = (key = "all"): Promise<number> => answers(key, async () => ++asked);
  expect([await ask(), await ask()]).toEqual([1, 2]);

  let say: (message: MessageInitShape<typeof WatchHostsResponseSchema> | undefined) => void = () => {};
  const following = changes.follow(
    (async function* () {
      for (;;) {
        const message = await new Promise<Parameters<typeof say>[0]>((resolve) => {
          say = resolve;
        });
        if (message === undefined) return;
        yield create(WatchHostsResponseSchema, message);
      }
    })(),
  );
  const hear = async (message: Parameters<typeof say>[0]): Promise<void> => {
    say(message);
    await new Promise((resolve) => setImmediate(resolve));
  };
  await new Promise((resolve) => setImmediate(resolve));
  await hear({});
  expect([await ask(), await ask()]).toEqual([3, 3]);
  const evens = changes.answers<number>((answer) => answer % 2 === 0);
  let given = 0;
  const askEven = (): Promise<number> => evens("", async () => ++given);
  expect([await askEven(), await askEven(), await askEven()]).toEqual([1, 2, 2]);
  await hear({});
  expect(await ask()).toBe(3);
  await hear({ key: "web-1", transition: {} });
  expect([await ask(), await ask()]).toEqual([4, 4]);
  await hear({ missed: 5n });
  expect([await ask(), await ask("another page"), await ask("another page")]).toEqual([5, 6, 6]);
  nowMs += 10_000;
  expect([await ask("another page"), await ask("another page")]).toEqual([7, 7]);
  // A connection may die without a word.
  nowMs += 30_000;
  expect([await ask(), await ask()]).toEqual([8, 9]);
  await hear({});
  expect([await ask(), await ask()]).toEqual([9, 9]);
  await hear(undefined);
  await following;
  expect([await ask(), await ask()]).toEqual([10, 11]);
});
