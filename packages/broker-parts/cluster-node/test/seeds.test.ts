import { expect, it } from "vitest";
import { resolveSeeds, type SeedResolver, systemResolver } from "../src/joining/seeds.ts";

const resolver: SeedResolver = {
  async addressesOf(host) {
    if (host === "brokers.example") return ["10.0.0.1", "10.0.0.2", "2001:db8::1"];
    throw Object.assign(new Error("not found"), { code: "ENOTFOUND" });
  },
  async servicesOf(name) {
    if (name !== "_mon-peer._tcp.example") throw Object.assign(new Error("not found"), { code: "ENOTFOUND" });
    return [
      { host: "brokers.example", port: 7_401 },
      { host: "10.0.0.9", port: 7_501 },
    ];
  },
  discovered: () => [{ host: "10.0.0.7", port: 7_401 }],
};

async function addressesIn(list: string): Promise<string[]> {
  return (await resolveSeeds(list, resolver)).flatMap(({ addresses }) => addresses);
}

it("a name stands for all its addresses, an address and an unknown name for themselves", async () => {
  const list = "10.0.0.1:7401, brokers.example:7401,[::1]:7401,gone.example:7401";
  expect(await resolveSeeds(list, resolver)).toEqual([
    { name: "10.0.0.1:7401", addresses: ["10.0.0.1:7401"] },
    { name: "brokers.example:7401", addresses: ["10.0.0.1:7401", "10.0.0.2:7401", "[2001:db8::1]:7401"] },
    { name: "[::1]:7401", addresses: ["[::1]:7401"] },
    { name: "gone.example:7401", addresses: ["gone.example:7401"] },
  ]);
});

it("a service stands for its hosts and their ports, and for none while it has none", async () => {
  expect(await addressesIn("srv:_mon-peer._tcp.example")).toEqual([
    ...["10.0.0.1:7401", "10.0.0.2:7401", "[2001:db8::1]:7401", "10.0.0.9:7501"],
  ]);
  expect(await addressesIn("srv:_none._tcp.example,10.0.0.1:1")).toEqual(["10.0.0.1:1"]);
  expect(await addressesIn("")).toEqual([]);
});

it("multicast stands for those that beacons name", async () => {
  const addresses = await addressesIn("multicast, 10.0.0.1:7401");
  expect(addresses).toEqual(["10.0.0.7:7401", "10.0.0.1:7401"]);
});

it("the machine knows itself by name", async () => {
  const [seed] = await resolveSeeds("localhost:7401", { ...resolver, ...systemResolver });
  expect(seed?.addresses).toContainEqual(expect.stringMatching(/^(127\.0\.0\.1|\[::1\]):7401$/));
});
