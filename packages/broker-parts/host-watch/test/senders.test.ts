import { describe, expect, it } from "vitest";
import { intervalMs, Sender, SenderWorld, type Transport } from "./support/sender-world.ts";

const minute = 60_000;
const name = "Prometheus at 127.0.0.1";
const clusters = [{ brokers: 1 }, { brokers: 3 }, { brokers: 5, isRouted: true }];
const transports: Transport[] = clusters.flatMap((cluster) =>
  [true, false].flatMap((keepsAlive) => [0, 4_500].map((batchMs) => ({ ...cluster, keepsAlive, batchMs }))),
);

describe.each(transports)(
  "with $brokers brokers, routing $isRouted, keep-alive $keepsAlive and batches of $batchMs ms",
  (transport) => {
    async function running(...senders: Sender[]): Promise<SenderWorld> {
      const world = new SenderWorld(transport, senders);
      await world.pass(4 * minute);
      expect([world.down, world.suspected, world.lateSenders]).toEqual([[], [], []]);
      return world;
    }

    /** Senders of one address differ by their connections or their requests. Without both, only a label tells them apart. */
    const labelsOf = (site: string) => (transport.keepsAlive || transport.batchMs > 0 ? {} : { site });
    const nameOf = (site: string) => ("site" in labelsOf(site) ? `${name} (site=${site})` : name);

    it.each(["stopped", "cut off"] as const)(
      "one of two senders that is %s for 100 s is late, and none of its hosts is down (P10)",
      async (state) => {
        const [east, west] = [
          new Sender("east", 20, labelsOf("east")),
          new Sender("west", 20, labelsOf("west")),
        ];
        await using world = await running(east, west);
        east.state = state;
        await world.pass(100_000);
        expect(world.lateSenders).toEqual([`${nameOf("east")}: 20`]);
        east.state = "running";
        await world.pass(2 * minute);
        expect([world.down, world.lateSenders]).toEqual([[], []]);
        expect(world.suspected.filter((key) => key.startsWith("west"))).toEqual([]);
      },
    );

    it.each([20_000, 30_000, 40_000])("a restart of %i ms takes no host down", async (lengthMs) => {
      const sender = new Sender("web", 20);
      await using world = await running(sender);
      sender.state = "stopped";
      await world.pass(lengthMs);
      sender.state = "running";
      await world.pass(2 * minute);
      expect(world.down).toEqual([]);
    });

    if (transport.isRouted)
      it("a restart of a sender takes no host down if each of its hosts has another owner", async () => {
        const sender = new Sender("web", 3);
        await using world = await running(sender);
        sender.state = "stopped";
        await world.pass(100_000);
        expect([world.down, world.lateSenders]).toEqual([[], [`${name}: 3`]]);
      });

    it("the hosts of a sender that stays silent are down after the doubt's timeout, and the sender stays late (P11)", async () => {
      const sender = new Sender("web", 6);
      await using world = await running(sender);
      sender.state = "stopped";
      await world.pass(5 * minute);
      expect(world.down).toEqual([]);
      await world.pass(minute);
      expect([world.down, world.lateSenders]).toEqual([sender.hosts, [`${name}: 6`]]);
    });

    it("a queue that falls behind makes no host suspect", async () => {
      const sender = new Sender("web", 8);
      await using world = await running(sender);
      sender.speed = 0.25;
      await world.pass(70_000);
      sender.speed = Number.POSITIVE_INFINITY;
      await world.pass(2 * minute);
      expect([world.down, world.suspected]).toEqual([[], []]);
    });

    it("one shard that lags for minutes takes no host down", async () => {
      const [slow, fast] = [new Sender("slow", 8), new Sender("fast", 8)];
      await using world = await running(slow, fast);
      slow.speed = 0.25;
      await world.pass(4 * minute);
      slow.speed = Number.POSITIVE_INFINITY;
      await world.pass(3 * minute);
      expect([world.down, world.lateSenders]).toEqual([[], []]);
    });

    it.each([20_000, 30_000, 40_000])(
      "a restart of %i ms in the backlog of a slow sender takes no host down",
      async (lengthMs) => {
        const sender = new Sender("web", 20);
        await using world = await running(sender);
        sender.speed = 0.3;
        await world.pass(minute);
        sender.state = "stopped";
        await world.pass(lengthMs);
        sender.state = "running";
        await world.pass(3 * minute);
        sender.speed = Number.POSITIVE_INFINITY;
        await world.pass(2 * minute);
        expect(world.down).toEqual([]);
      },
    );

    it.each([
      [1, 20],
      [18, 20],
      [1, 2],
      [1, 1],
    ])("%i dead of %i hosts are down as soon as if they reported directly", async (dead, count) => {
      const sender = new Sender("web", count);
      await using world = await running(sender);
      const startMs = world.clock.now();
      for (const key of sender.hosts.slice(0, dead)) sender.dead.add(key);
      await world.pass(2 * minute);
      expect([world.down, world.lateSenders]).toEqual([[...sender.dead].sort(), []]);
      expect(Math.max(...world.downAt.values()) - startMs).toBeLessThanOrEqual(
        3 * intervalMs + transport.batchMs,
      );
    });

    it("a host that dies while its sender is away is down soon after the sender's return", async () => {
      const sender = new Sender("web", 10);
      await using world = await running(sender);
      sender.state = "stopped";
      sender.dead.add("web-3");
      await world.pass(100_000);
      sender.state = "running";
      await world.pass(minute);
      expect([world.down, world.lateSenders]).toEqual([["web-3"], []]);
    });

    it("brokers that restart still tell a silent sender from a dead host", async () => {
      const [east, west] = [
        new Sender("east", 10, { site: "east" }),
        new Sender("west", 10, { site: "west" }),
      ];
      await using world = await running(east, west);
      east.state = "stopped";
      west.dead.add("west-3");
      await world.restart();
      await world.pass(2 * minute);
      expect([world.down, world.lateSenders]).toEqual([["west-3"], [`${name} (site=east): 10`]]);
    });
  },
);

describe.each(clusters)(
  "behind a load balancer that pools its connections to $brokers brokers",
  (cluster) => {
    it.each([
      ["programs", 0, { program: "vmagent" }, {}, "vmagent at 127.0.0.1"],
      ["programs", 4_500, { program: "vmagent" }, {}, "vmagent at 127.0.0.1"],
      ["labels", 0, { labels: { site: "east" } }, { labels: { site: "west" } }, `${name} (site=east)`],
      ["labels", 4_500, { labels: { site: "east" } }, {}, `${name} (site=east)`],
      ["requests", 4_500, { isScraper: true, hasUp: true }, { isScraper: true, hasUp: true }, name],
    ])(
      "senders are told apart by their %s, with batches of %i ms",
      async (_by, batchMs, ofEast, ofWest, late) => {
        const east = Object.assign(new Sender("east", 10), ofEast);
        const west = Object.assign(new Sender("west", 10), ofWest);
        await using world = new SenderWorld({ ...cluster, keepsAlive: false, isPooled: true, batchMs }, [
          east,
          west,
        ]);
        await world.pass(4 * minute);
        east.state = "stopped";
        west.dead.add("west-3");
        await world.pass(100_000);
        expect([world.down, world.lateSenders]).toEqual([["west-3"], [`${late}: 10`]]);
      },
    );
  },
);

describe.each<[string, Partial<Transport>]>([
  ["its own connection", { keepsAlive: true }],
  ["a pooled connection", { isPooled: true }],
  ["a load balancer that names it", { isForwarded: true }],
])("a gateway that sends no `up` through %s", (_, transport) => {
  it.each([
    ["no labels", () => ({})],
    ["a site for each host", (hostId: string) => ({ site: `site-${Number(hostId.slice(4)) % 7}` })],
  ])("is not late if whole requests of its hosts stop, with %s", async (_labels, labelsOf) => {
    const gateway = Object.assign(new Sender("web", 30), { isScraper: true, labelsOf });
    const other = Object.assign(new Sender("db", 6), { isScraper: true, program: "vmagent" });
    await using world = new SenderWorld({ brokers: 1, keepsAlive: false, batchMs: 2_500, ...transport }, [
      gateway,
      other,
    ]);
    await world.pass(4 * minute);
    for (const key of gateway.hosts.slice(10, 25)) gateway.dead.add(key);
    await world.pass(minute);
    expect([world.down, world.lateSenders]).toEqual([[...gateway.dead].sort(), []]);
  });
});

it.each([20_000, 40_000, 100_000])(
  "a sender of many hosts that stops for %i ms causes five questions an interval for each, and only its dead host is down",
  async (lengthMs) => {
    const senders = Array.from({ length: 10 }, (_, shard) => new Sender(`web${shard}`, 60));
    await using world = new SenderWorld({ brokers: 2, keepsAlive: true, batchMs: 1_000 }, senders);
    await world.pass(2 * minute);
    for (const sender of senders) sender.state = "stopped";
    senders[0]!.dead.add("web0-7");
    await world.pass(lengthMs);
    expect(world.questions).toBeLessThan((600 * 5 * lengthMs) / intervalMs);
    for (const sender of senders) sender.state = "running";
    await world.pass(minute);
    expect([world.down, world.lateSenders]).toEqual([["web0-7"], []]);
  },
);

it("a sender that lags causes less than one question an interval for each host, and only its dead host is down", async () => {
  const sender = new Sender("web", 60);
  await using world = new SenderWorld({ brokers: 2, keepsAlive: true, batchMs: 1_000 }, [sender]);
  await world.pass(2 * minute);
  sender.speed = 0.2;
  sender.dead.add("web-7");
  await world.pass(5 * minute);
  expect(world.questions).toBeLessThan((60 * 5 * minute) / intervalMs);
  expect(world.down).toEqual(["web-7"]);
});
