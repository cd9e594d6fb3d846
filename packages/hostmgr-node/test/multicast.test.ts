import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type Beacon, BeaconReader, beaconKeyOf } from "@mon/hostmgr/hosts";
import { type BeaconReading, encodeBeacon } from "@mon/hostmgr/internal";
import { expect, it } from "vitest";
import { MulticastSocket } from "../src/index.ts";

const key = beaconKeyOf("a secret of the group");
const beacon: Beacon = { role: "agent", id: "web-1", clusterId: "", port: 7410, version: "0.1.0" };
const sealed = (atMs = Date.now(), of = key): Uint8Array =>
  encodeBeacon(beacon, { key: of, nonce: randomBytes(12), atMs });

/** A socket on loopback whose packets are read as beacons, in order. */
async function listening(port = 0) {
  const reader = new BeaconReader(key);
  const readings: BeaconReading[] = [];
  const heard = new EventTarget();
  const faults: string[] = [];
  const socket = new MulticastSocket({
    port,
    interfaces: ["127.0.0.1"],
    onPacket: (bytes, from) => {
      expect(from).toBe("127.0.0.1");
      readings.push(reader.read(bytes, Date.now()));
      heard.dispatchEvent(new Event("heard"));
    },
    onFault: ({ message }) => faults.push(message),
  });
  const bound = await socket.start();
  return {
    socket,
    reader,
    faults,
    port: bound,
    async next(): Promise<BeaconReading> {
      while (readings.length === 0) await once(heard, "heard");
      return readings.shift()!;
    },
    [Symbol.asyncDispose]: () => socket.stop(),
  };
}

it("beacons reach all sockets of a port on loopback, including the sender's", async () => {
  await using one = await listening();
  await using two = await listening(one.port);
  one.socket.send(sealed());
  expect(await one.next()).toEqual({ is: "beacon", beacon });
  expect(await two.next()).toEqual({ is: "beacon", beacon });
  expect([...one.faults, ...two.faults]).toEqual([]);
});

it("forged, replayed, stale and oversized ones are dropped, and counted", async () => {
  await using one = await listening();
  const good = sealed();
  const changed = Uint8Array.from(good);
  changed[30]! ^= 1;
  const sent = [
    good,
    good,
    changed,
    sealed(Date.now(), beaconKeyOf("the secret of others")),
    sealed(Date.now() - 60_000),
    new Uint8Array(1_400),
    new TextEncoder().encode("M-SEARCH * HTTP/1.1\r\n"),
  ];
  const fates: string[] = [];
  for (const bytes of sent) {
    one.socket.send(bytes);
    const reading = await one.next();
    fates.push(reading.is === "beacon" ? "beacon" : reading.fault);
  }
  expect(fates).toEqual(["beacon", "replayed", "forged", "forged", "stale", "oversized", "malformed"]);
  expect(one.reader.dropped).toMatchObject({ replayed: 1, forged: 2, stale: 1, oversized: 1, malformed: 1 });
});

it("an invalid interface is skipped, and reported once", async () => {
  const faults: string[] = [];
  await using socket = new MulticastSocket({
    port: 0,
    interfaces: ["203.0.113.1", "127.0.0.1"],
    onPacket: () => {},
    onFault: ({ code, message }) => faults.push(`${code} ${message}`),
  });
  await socket.start();
  expect(socket.interfaces).toEqual(["127.0.0.1"]);
  expect(faults).toHaveLength(1);
  expect(faults[0]).toMatch(/^HOST_IO_NO_MULTICAST 203\.0\.113\.1: .*EADDRNOTAVAIL/);
});
