import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { type Fragment, fragmentFromSamples, fragmentId, Kind } from "@mon/store";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { KeySpace, queuePartitions } from "../src/keys/key-space.ts";
import * as scripts from "../src/queue/queue-scripts.ts";
import { type QueuedReports, ReportQueue, type ReportQueueOptions } from "../src/queue/report-queue.ts";
import { slotOf } from "../src/servers/slot.ts";
import { admin, open, textOf } from "./support/servers.ts";

let deployment: RedisDeployment;
let consumers = 0;

beforeAll(async () => {
  deployment = await startDeployment("standalone");
});
beforeEach(async () => {
  await admin(deployment.servers[0]!, "FLUSHALL");
});
afterAll(async () => {
  await deployment?.stop();
});

async function queueOf(options: ReportQueueOptions = {}): Promise<ReportQueue> {
  const servers = await open(deployment, {}, { scripts: Object.values(scripts) });
  return new ReportQueue({ servers, keys: new KeySpace("q"), consumer: `c${consumers++}` }, options);
}

/** Reports of hosts `host-<first>` and on. */
function reports(count: number, first = 0): Fragment[] {
  return Array.from({ length: count }, (_, i) =>
    fragmentFromSamples(`host-${first + i}`, 1_700_000_000_000 + i, [
      { name: "load", labels: [], value: first + i, kind: Kind.gauge, flags: 0 },
    ]),
  );
}

function namesOf(batches: readonly Pick<QueuedReports, "fragments">[]): string[] {
  return batches
    .flatMap(({ fragments }) => fragments)
    .map((fragment) => `${fragment.hostId}/${fragment.timestampMs}/${fragmentId(fragment)}`)
    .sort();
}

const partitions = Array.from({ length: queuePartitions }, (_, partition) => partition);

/** Takes once from each partition. */
async function takeFrom(queue: ReportQueue): Promise<QueuedReports[]> {
  const taken = await Promise.all(partitions.map((partition) => queue.take(partition)));
  return taken.filter((reports) => reports !== undefined);
}

/** Puts back what is due in any partition. */
async function reclaimed(queue: ReportQueue): Promise<number> {
  const counts = await Promise.all(partitions.map((partition) => queue.reclaim(partition)));
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Takes until there is nothing. */
async function drained(queue: ReportQueue): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const taken = await takeFrom(queue);
    if (taken.length === 0) return names.sort();
    names.push(...namesOf(taken));
    for (const one of taken) await queue.finish(one);
  }
}

describe("a queue of reports", () => {
  it("gives out what was offered, once, and is empty then", async () => {
    const queue = await queueOf({ itemBytesMax: 400 });
    const all = reports(50);
    for (const fate of await queue.offer(all))
      expect(fate).toEqual({ status: "stored", durability: "queued", copies: 1 });
    expect(await queue.stats()).toMatchObject({ takings: 0 });
    expect((await queue.stats()).bytes).toBeGreaterThan(1_000);
    expect(await drained(queue)).toEqual(namesOf([{ fragments: all }]));
    expect(await queue.stats()).toMatchObject({ items: 0, bytes: 0, ageMs: 0, takings: 0 });
  });

  it("rejects what names no host", async () => {
    const queue = await queueOf();
    const [strange, plain] = await queue.offer([{ ...reports(1)[0]!, hostId: "{a}" }, reports(1)[0]!]);
    expect(strange).toMatchObject({ status: "rejected" });
    expect(plain).toMatchObject({ status: "stored" });
  });

  it("gives what one consumer has taken to no other, until that is silent for too long", async () => {
    const [silent, other] = [await queueOf({ leaseMs: 300 }), await queueOf({ leaseMs: 10_000 })];
    await silent.offer(reports(10));
    const taken = await takeFrom(silent);
    expect(namesOf(taken)).toHaveLength(10);
    expect(await takeFrom(other)).toEqual([]);
    expect(await reclaimed(other)).toBe(0);
    await until("the lease to lapse", async () => (await reclaimed(other)) > 0);
    expect(namesOf(await takeFrom(other))).toEqual(namesOf(taken));
    // A consumer that wakes up late changes nothing of that.
    await silent.postpone(taken[0]!, taken[0]!.fragments);
    for (const one of taken) await silent.finish(one);
    expect(await other.stats()).toMatchObject({ takings: 1 });
    expect((await other.stats()).bytes).toBeGreaterThan(0);
  });

  it("keeps what the store refuses for now, and that alone, until it has rested", async () => {
    const queue = await queueOf({ itemBytesMax: 400, postponeMs: 300 });
    const all = reports(40);
    await queue.offer(all);
    const refused: Fragment[] = [];
    for (const taken of await takeFrom(queue)) {
      const [first] = taken.fragments;
      refused.push(first!);
      await queue.postpone(taken, [first!]);
    }
    expect(refused.length).toBeGreaterThan(1);
    expect(await queue.stats()).toMatchObject({ items: 0, takings: refused.length });
    expect(await takeFrom(queue)).toEqual([]);
    await until("them to have rested", async () => (await reclaimed(queue)) > 0);
    await until("all of them to be back", async () => {
      await reclaimed(queue);
      return (await queue.stats()).takings === 0;
    });
    expect(await drained(queue)).toEqual(namesOf([{ fragments: refused }]));
    expect(await queue.stats()).toMatchObject({ items: 0, bytes: 0, takings: 0 });
  });

  it("counts a postponed report as old until it is stored, and then counts only newer ones", async () => {
    const queue = await queueOf({ postponeMs: 1 });
    await queue.offer(reports(1));
    await until("the report to be half a second old", () => queue.holdsOlderThan(500));
    const [taken] = await takeFrom(queue);
    expect(await queue.holdsOlderThan(500)).toBe(true);
    await queue.postpone(taken!, taken!.fragments);
    expect(await queue.holdsOlderThan(500)).toBe(true);
    await until("the report to be put back", async () => (await reclaimed(queue)) > 0);
    expect(await queue.holdsOlderThan(500)).toBe(true);
    expect(await queue.holdsOlderThan(3_600_000)).toBe(false);

    await drained(queue);
    expect(await queue.holdsOlderThan(0)).toBe(false);
    for (const partition of partitions) await queue.offer(reports(1, partition));
    const state = new KeySpace("q").queueState(taken!.partition);
    expect(textOf(await admin(deployment.servers[0]!, "HGET", state, "since"))).toBe("0");
  });

  it("puts back all that has rested, however many goes it is", async () => {
    const queue = await queueOf({ postponeMs: 1 });
    // As during an outage, each new report is postponed in a taking of its own.
    for (let i = 0; i < 40; i++) {
      await queue.offer(reports(64, 64 * i));
      for (const taken of await takeFrom(queue)) await queue.postpone(taken, taken.fragments);
    }
    expect(await queue.stats()).toMatchObject({ items: 0 });
    // Redis runs on this machine's clock, and the last taking may be less than a millisecond old.
    const dueMs = Date.now() + 1;
    await until("the last taking to be due", () => Date.now() > dueMs);
    await reclaimed(queue);
    expect(await queue.stats()).toMatchObject({ takings: 0 });
    expect(await drained(queue)).toHaveLength(40 * 64);
  });

  it("refuses what does not fit, and takes more when there is room again", async () => {
    const queue = await queueOf({ partitionBytesMax: 2_000 });
    const stored: Fragment[] = [];
    let refused: string | undefined;
    for (let i = 0; refused === undefined && i < 2_000; i++) {
      const [report] = reports(1, i);
      const [fate] = await queue.offer([report!]);
      if (fate?.status === "stored") stored.push(report!);
      else if (fate?.status === "retry") refused = fate.reason;
    }
    expect(refused).toBe("the queue is full");
    expect((await queue.stats()).bytes).toBeLessThanOrEqual(16 * 2_000);
    // Taken reports count against the limit until they are finished.
    const taken = await takeFrom(queue);
    expect((await queue.offer(reports(16, 5_000))).map(({ status }) => status)).toContain("retry");
    for (const one of taken) await queue.finish(one);
    expect(namesOf(taken)).toEqual(namesOf([{ fragments: stored }]));
    expect((await queue.offer(reports(16, 6_000))).map(({ status }) => status)).not.toContain("retry");
  });

  it("leaves half of its room to hosts whose servers are there", async () => {
    const servers = await open(deployment, {}, { scripts: Object.values(scripts) });
    const [gone, there] = reports(2, 1);
    const isConnected = (slot: number): boolean => slot !== slotOf(gone!.hostId) && servers.isConnected(slot);
    const queue = new ReportQueue(
      {
        servers: new Proxy(servers, {
          get: (target, name) =>
            name === "isConnected" ? isConnected : Reflect.get(target, name).bind(target),
        }),
        keys: new KeySpace("q"),
        consumer: "half",
      },
      { partitionBytesMax: 2_000 },
    );
    const fill = async (report: Fragment): Promise<number> => {
      let count = 0;
      while ((await queue.offer([report]))[0]?.status === "stored") count++;
      return count;
    };
    const ofGone = await fill(gone!);
    expect(ofGone).toBeGreaterThan(16);
    expect((await queue.stats()).bytes).toBeLessThanOrEqual(16 * 1_000);
    expect(await fill(there!)).toBeGreaterThanOrEqual(ofGone);
  });

  it("refuses reports when the oldest has waited too long, well before anything expires", async () => {
    const queue = await queueOf({ ageMsMax: 50 });
    await queue.offer(reports(1));
    // The next partitions are empty; the same one comes round again.
    await until("the oldest report to be too old", async () => {
      const fates = await Promise.all(Array.from({ length: 16 }, (_, i) => queue.offer(reports(1, i))));
      return fates.some(
        ([fate]) => fate?.status === "retry" && fate.reason.includes("no broker drains the queue"),
      );
    });
    expect(Number(await admin(deployment.servers[0]!, "PTTL", "q:queue:{0}"))).toBeGreaterThan(3_000_000);
  });

  it("keeps what comes as long as is asked for by then", async () => {
    let ttlMs = 3_600_000;
    const queue = await queueOf({ ttlMs: () => ttlMs });
    const [server] = deployment.servers;
    const longestMs = async (): Promise<number> => {
      const names = (await admin(server!, "KEYS", "q:queue:*")) as Uint8Array[];
      const left = await Promise.all(names.map((name) => admin(server!, "PTTL", textOf(name))));
      return Math.max(...left.map(Number));
    };
    await queue.offer(reports(1));
    expect(await longestMs()).toBeLessThanOrEqual(3_600_000);
    ttlMs = 7_200_000;
    await queue.offer(reports(1));
    expect(await longestMs()).toBeGreaterThan(3_600_000);
  });

  it("keeps its bytes right when the server has let everything expire", async () => {
    const queue = await queueOf({ ttlMs: 100, partitionBytesMax: 200 });
    await queue.offer(reports(1));
    await until("the queue to expire", async () => (await queue.stats()).items === 0);
    expect(await queue.stats()).toMatchObject({ bytes: 0 });
    for (let i = 0; i < 20; i++)
      expect((await queue.offer(reports(1, i)))[0]).toMatchObject({ status: "stored" });
  });

  it("lets go of an item that is none", async () => {
    const queue = await queueOf();
    await admin(deployment.servers[0]!, "RPUSH", "q:queue:{3}", "12345678\u0001\u0009short");
    const [taken] = await takeFrom(queue);
    expect(taken).toMatchObject({
      fragments: [],
      damage: ["an item of the queue is damaged"],
    });
    await queue.finish(taken!);
    expect(await takeFrom(queue)).toEqual([]);
  });

  it("gives out all that was offered, once, when consumers were killed with what they had taken", async () => {
    const queue = await queueOf({ itemBytesMax: 300, leaseMs: 300 });
    const all = reports(400);
    const port = String(deployment.servers[0]!.port);
    let kills = 0;
    for (let begin = 0; begin < all.length; begin += 100) {
      await queue.offer(all.slice(begin, begin + 100));
      const child = spawn(
        process.execPath,
        ["--conditions=@mon/source", new URL("support/queue-child.ts", import.meta.url).pathname, port],
        { stdio: ["ignore", "pipe", "inherit"] },
      );
      const lines = createInterface(child.stdout!);
      // The child prints what it has taken, and is killed before it can finish that.
      const [line] = (await once(lines, "line")) as [string];
      expect(JSON.parse(line)).not.toEqual([]);
      child.kill("SIGKILL");
      await once(child, "exit");
      kills++;
    }
    expect(kills).toBe(4);
    await until("all that the dead had taken to be back", async () => {
      await reclaimed(queue);
      return (await queue.stats()).takings === 0;
    });
    expect(await drained(queue)).toEqual(namesOf([{ fragments: all }]));
    expect(await queue.stats()).toMatchObject({ items: 0, bytes: 0, takings: 0 });
  });
});

it("runs no script while the queue is unused, and finds what another broker has queued", async () => {
  const queue = await queueOf();
  const server = deployment.servers[0]!;
  await admin(server, "CONFIG", "RESETSTAT");
  expect([await takeFrom(queue), await reclaimed(queue)]).toEqual([[], 0]);
  expect(await queue.stats()).toMatchObject({ items: 0, takings: 0, partitionsUnreachable: 0 });
  expect(textOf(await admin(server, "INFO", "commandstats"))).not.toContain("cmdstat_eval");
  await (await queueOf()).offer(reports(3));
  expect(await queue.stats()).toMatchObject({ items: 1 });
  expect(namesOf(await takeFrom(queue))).toHaveLength(3);
});
