import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { RedisStore } from "../src/index.ts";
import { type Command, commandsOf } from "../src/servers/server-commands.ts";
import type { LastWrites } from "../src/servers/write-marks.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";
import { migrationOf } from "./support/slot-migration.ts";

const patience = { timeout: 60_000 };
let deployment: RedisDeployment;

beforeAll(async () => {
  deployment = await startDeployment("cluster");
});
afterAll(() => deployment?.stop());

/** What a broker saves for its next process. */
interface Saved {
  last?: LastWrites;
}

async function open(prefix: string, saved: Saved = {}): Promise<RedisStore> {
  const store = new RedisStore({
    servers: { ...optionsOf(deployment), refreshIntervalMs: 200 },
    now: Date.now,
    options: { prefix },
    lastWrites: saved.last,
    onLastWrites: (last) => {
      saved.last = last;
    },
  });
  onTestFinished(() => store.close());
  await store.open();
  return store;
}

function send(store: RedisStore, tag: string, command: Command): Promise<readonly unknown[]> {
  return commandsOf(store.servers!).send(tag, [command]);
}

/** Returns the tags that have marks on any server. */
async function markedTags(prefix: string): Promise<string[]> {
  const replies = await Promise.all(
    deployment.servers.map((server) => admin(server, "KEYS", `${prefix}:[mw][er]*`)),
  );
  return [
    ...new Set((replies as Uint8Array[][]).flat().map((key) => /\{(.*)\}/.exec(textOf(key))![1]!)),
  ].sort();
}

function currentTags(store: RedisStore): string[] {
  return store
    .servers!.primaries()
    .map(({ tag }) => tag)
    .sort();
}

function lastTag(store: RedisStore): string {
  return store.servers!.primaries().at(-1)!.tag;
}

/** Moves the first slot of the last primary, and waits until the store has forgotten its marks. */
async function reshard(store: RedisStore, saved: Saved): Promise<void> {
  const tag = lastTag(store);
  const migration = migrationOf(deployment, store.servers!, tag);
  await migration.begin();
  await migration.finish();
  // The slot is not the first one of its new primary.
  await until("the marks to be forgotten", () => !(tag in saved.last!.marks));
}

it("removes surplus marks once a stopped broker has moved on too, and keeps their gaps (R27)", async () => {
  const [running, stopped]: [Saved, Saved] = [{}, {}];
  await (await open("a", stopped)).close();
  const store = await open("a", running);
  const tag = lastTag(store);
  const gap = { startMs: 1, endMs: 2, slots: [[0, 1]], server: "lost" };
  await send(store, tag, ["SADD", `a:gaps:{${tag}}`, JSON.stringify(gap)]);
  await reshard(store, running);
  const fieldOf = ({ last }: Saved) => send(store, tag, ["HEXISTS", `a:written:{${tag}}`, last!.writer]);
  await expect.poll(() => fieldOf(running), patience).toEqual([0]);
  const restarted = await open("a", stopped);
  await expect.poll(() => markedTags("a"), patience).toEqual(currentTags(store));
  for (const one of [store, restarted, await open("a")]) {
    await one.checkForLosses();
    expect(await one.lossRecords()).toMatchObject([{ range: { startMs: 1, endMs: 2 } }]);
  }
});

it("keeps surplus marks while a broker of release 0.4.0 uses the store (R27)", async () => {
  const saved: Saved = {};
  const store = await open("b", saved);
  const [first, tag] = [store.servers!.primaries()[0]!.tag, lastTag(store)];
  await send(store, first, ["HSET", `b:written:{${first}}`, "old", Date.now(), "segments:old", Date.now()]);
  await reshard(store, saved);
  await expect.poll(() => send(store, tag, ["EXISTS", `b:written:{${tag}}`]), patience).toEqual([0]);
  await store.checkForLosses();
  expect(await markedTags("b")).toContain(tag);
  await send(store, first, ["HDEL", `b:written:{${first}}`, "old"]);
  await expect.poll(() => markedTags("b"), patience).toEqual(currentTags(store));
});

it("reports a loss when a slot arrives at another primary without its marks (R27)", async () => {
  const store = await open("c");
  const tag = lastTag(store);
  const migration = migrationOf(deployment, store.servers!, tag);
  await send(store, tag, ["DEL", `c:meta:{${tag}}`, `c:written:{${tag}}`]);
  await migration.begin();
  await migration.finish();
  await expect.poll(() => store.lossRecords(), patience).not.toEqual([]);
});
