import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { expect, it } from "vitest";
import { Senders } from "../src/senders.ts";

const senders = new Senders();
const own = Object.values(networkInterfaces()).flatMap((all) => all!.map(({ address }) => address));

it.each(["127.0.0.1", "::1", "::ffff:127.0.0.1", ...own])("%s is this machine", (address) => {
  expect(senders.of(address, undefined)).toBe("same machine");
});

it("a sender is elsewhere if both its address and its boot id are others", () => {
  expect(senders.of("192.0.2.7", undefined)).toBe("elsewhere");
  expect(senders.of("192.0.2.7", "another")).toBe("elsewhere");
});

it.runIf(process.platform === "linux")("a container of this machine has an address of its own", () => {
  const bootId = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  expect(senders.of("192.0.2.7", bootId)).toBe("same machine");
});
