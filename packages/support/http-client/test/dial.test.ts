import { writeFile } from "node:fs/promises";
import { Socket } from "node:net";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { sampleZone, serveDns, type Zone } from "../../../../tools/harness/dns-server.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { connectToAny } from "../src/dial.ts";
import { HostResolver } from "../src/dns/host-resolver.ts";

describe("a lookup", () => {
  async function resolverOf(options = "", zones: Zone[] = [sampleZone()]) {
    const etc = await TempDirectory.create();
    onTestFinished(() => etc[Symbol.asyncDispose]());
    const write = (name: string, text: string) => writeFile(`${etc.path}/${name}`, text);
    const servers = await Promise.all(
      zones.map(async (zone) => `nameserver 127.0.0.1:${await serveDns(zone)}\n`),
    );
    await write(
      "resolv.conf",
      `${servers.join("")}search other.test mon.test\noptions timeout:30 ${options}`,
    );
    const resolver = new HostResolver(etc.path, {
      platform: "linux",
      lookup: async () => [{ address: "127.0.0.9" }],
    });
    return {
      write,
      find: (host: string, signal = new AbortController().signal) => resolver.addressesOf(host, signal),
    };
  }

  it("prefers the current hosts file, unless nsswitch.conf has another order", async () => {
    const { find, write } = await resolverOf();
    await write("hosts", "# 127.0.0.7 db");
    expect(await find("db")).toEqual(["127.0.0.3"]);
    await write("hosts", "\uFEFF127.0.0.8\tother DB # web\r\ninvalid db\n::1 db.");
    expect(await find("db")).toEqual(["127.0.0.8", "::1"]);
    await write("nsswitch.conf", "hosts: dns files");
    expect([await find("db"), await find("other.")]).toEqual([["127.0.0.3"], ["127.0.0.8"]]);
  });

  it("applies the search domains by ndots, and not to an absolute name", async () => {
    const zone = sampleZone();
    zone.set("web", zone.get("db.mon.test")!).set("web.other.test", "SERVFAIL");
    const { find } = await resolverOf("", [zone]);
    expect(await find("web")).toEqual(["127.0.0.1", "127.0.0.2", "::1"]);
    await expect(find("db.")).rejects.toThrow("could not look up db.: no such host");
    expect(await (await resolverOf("ndots:0", [zone])).find("web")).toEqual(["127.0.0.3"]);
  });

  it("asks the next server after a failure", async () => {
    const { find } = await resolverOf("", [sampleZone().set("db.mon.test", "SERVFAIL"), sampleZone()]);
    expect(await find("db")).toEqual(["127.0.0.3"]);
  });

  it("waits neither for other names nor for a dropped AAAA query, and can be cancelled", async () => {
    const { find } = await resolverOf();
    const callers = Array.from({ length: 20 }, () => new AbortController());
    const hanging = callers.map(({ signal }) => find("silent", signal).catch(String));
    expect(await find("filtered")).toEqual(["127.0.0.4"]);
    for (const caller of callers) caller.abort("cancelled");
    expect(new Set(await Promise.all(hanging))).toEqual(new Set(["cancelled"]));
  });

  it("uses the C library only for the other modules of nsswitch.conf", async () => {
    const { find, write } = await resolverOf();
    await expect(find("printer.local")).rejects.toThrow("no such host");
    await write("nsswitch.conf", "hosts: files mdns4_minimal [NOTFOUND=return] dns");
    expect([await find("db"), await find("printer.local")]).toEqual([["127.0.0.3"], ["127.0.0.9"]]);
  });
});

describe("a host with several addresses", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  function start() {
    const sockets = new Map<string, Socket>();
    const open = (address: string): Socket => sockets.set(address, new Socket()).get(address)!;
    return {
      sockets,
      connected: connectToAny(["127.0.0.1", "127.0.0.2", "::1"], open, new AbortController().signal),
    };
  }

  it("is reached at a slow address although a later one fails", async () => {
    const { sockets, connected } = start();
    vi.advanceTimersByTime(300);
    expect([...sockets.keys()]).toEqual(["::1", "127.0.0.1"]);
    vi.advanceTimersByTime(5_000);
    sockets.get("127.0.0.2")!.emit("error", new Error("unreachable"));
    sockets.get("127.0.0.1")!.emit("connect");
    expect([...sockets.values()].filter((socket) => !socket.destroyed)).toEqual([await connected]);
  });

  it("fails with the error of each", async () => {
    const { sockets, connected } = start();
    for (const [address, socket] of sockets) socket.emit("error", new Error(address));
    await expect(connected).rejects.toThrow("::1; 127.0.0.1; 127.0.0.2");
  });
});
