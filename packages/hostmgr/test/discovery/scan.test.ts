import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import type { ProbeOutcome } from "../../src/discovery/scan-pace.ts";
import { Scan, type ScanDialer, type ScanFinding, type ScanOptions } from "../../src/hosts.ts";

/** A network in which addresses do what they are told. */
class Network implements ScanDialer {
  readonly probed: string[] = [];
  readonly #clock: VirtualClock;
  readonly #fate: (address: string, times: number) => ProbeOutcome;
  underWay = 0;
  most = 0;
  mostIdentified = 0;
  #identified = 0;
  answer: (address: string) => unknown = (address) => ({
    agent: "mon-agent",
    version: "0.1.0",
    hostId: `host-${address}`,
    clusterId: "",
    protocol: { min: 1, max: 1 },
  });

  constructor(clock: VirtualClock, fate: (address: string, times: number) => ProbeOutcome) {
    this.#clock = clock;
    this.#fate = fate;
  }

  async probe(
    address: string,
    _port: number,
    { timeoutMs, signal }: { timeoutMs: number; signal: AbortSignal },
  ) {
    this.probed.push(address);
    this.most = Math.max(this.most, ++this.underWay);
    const outcome = this.#fate(address, this.probed.filter((each) => each === address).length);
    try {
      await this.#wait(outcome === "silent" ? timeoutMs : 1, signal);
    } finally {
      this.underWay--;
    }
    return outcome;
  }

  async identify(address: string, _port: number, { signal }: { signal: AbortSignal }) {
    this.mostIdentified = Math.max(this.mostIdentified, ++this.#identified);
    await this.#wait(5, signal).finally(() => this.#identified--);
    const answer = this.answer(address);
    if (answer instanceof Error) throw answer;
    return new TextEncoder().encode(JSON.stringify(answer));
  }

  #wait(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimeout(resolve, ms);
      signal.addEventListener("abort", () => {
        timer.cancel();
        reject(signal.reason);
      });
    });
  }
}

const fast = { ratePerSecond: 1_000_000, concurrency: 64 };

function scanOf(
  fate: (address: string, times: number) => ProbeOutcome,
  options: Partial<ScanOptions> = {},
): { clock: VirtualClock; network: Network; scan: Scan; found: ScanFinding[] } {
  const clock = new VirtualClock();
  const network = new Network(clock, fate);
  const found: ScanFinding[] = [];
  const scan = new Scan(
    { ranges: ["10.0.0.0/24"], port: 7410, seed: 1, expected: { clusterId: "c" }, pace: fast, ...options },
    { clock, dialer: network, onFound: (finding) => found.push(finding) },
  );
  return { clock, network, scan, found };
}

describe("a scan", () => {
  it("finds the agents, and connects to each address once", async () => {
    const { clock, network, scan, found } = scanOf((address) =>
      /\.(7|77|177)$/.test(address) ? "open" : "refused",
    );
    const done = scan.run();
    await clock.advance(2_000);
    const { state, looked, open, refused, verdicts, remainingMs } = await done;
    expect([state, looked, open, refused, remainingMs]).toEqual(["done", 254, 3, 251, 0]);
    expect(verdicts).toEqual({ accepted: 3, incompatible: 0, "foreign cluster": 0, "not an agent": 0 });
    expect(found.map(({ address }) => address).sort()).toEqual([
      "10.0.0.177:7410",
      "10.0.0.77:7410",
      "10.0.0.7:7410",
    ]);
    expect(new Set(network.probed).size).toBe(254);
    expect(network.probed).toHaveLength(254);
    expect(clock.timers).toBe(0);
  });

  it("probes a silent address twice, and a refused one once", async () => {
    const { clock, network, scan } = scanOf((address, times) =>
      address === "10.0.0.9"
        ? times === 1
          ? "silent"
          : "open"
        : address === "10.0.0.8"
          ? "silent"
          : "refused",
    );
    const done = scan.run();
    await clock.advance(5_000);
    expect(await done).toMatchObject({ open: 1, silent: 1, refused: 252, probes: 256 });
    expect(network.probed.filter((address) => address === "10.0.0.8")).toHaveLength(2);
  });

  it("counts the verdicts, and keeps the rejected agents with the reason", async () => {
    const { clock, network, scan, found } = scanOf(() => "open", { ranges: ["10.0.0.0/29"] });
    const { answer } = network;
    network.answer = (address) => {
      const agent = answer(address) as object;
      if (address.endsWith(".1")) return { ...agent, protocol: { min: 9, max: 9 } };
      if (address.endsWith(".2")) return { ...agent, clusterId: "other" };
      if (address.endsWith(".3")) return { hello: "world" };
      if (address.endsWith(".4")) return new Error("the connection was closed");
      return agent;
    };
    const done = scan.run();
    await clock.advance(1_000);
    const { verdicts, rejected } = await done;
    expect(verdicts).toEqual({ accepted: 2, incompatible: 1, "foreign cluster": 1, "not an agent": 2 });
    expect(found).toHaveLength(6);
    const reasons = rejected.map(({ address, reason }) => `${address} ${reason}`).sort();
    expect(reasons).toEqual([
      "10.0.0.1:7410 it supports protocol 9 to 9, and this cluster 1 to 1",
      "10.0.0.2:7410 it reports to cluster other",
      "10.0.0.3:7410 its answer is not an agent's",
      "10.0.0.4:7410 the connection was closed",
    ]);
  });

  it("starts no probe while too many identifications are running", async () => {
    const { clock, network, scan } = scanOf(() => "open", {
      identificationsMax: 8,
      pace: { ...fast, concurrency: 4 },
    });
    const done = scan.run();
    await clock.advance(5_000);
    expect((await done).verdicts.accepted).toBe(254);
    expect(network.mostIdentified).toBeLessThanOrEqual(8 + 4);
  });

  it("slows down when sockets run out, and still probes each address", async () => {
    let sockets = 10;
    const { clock, scan, network } = scanOf(() => (network.underWay > sockets ? "exhausted" : "refused"));
    const done = scan.run();
    await clock.advance(2_000);
    expect(scan.progress.window).toBeLessThanOrEqual(16);
    sockets = 1_000;
    await clock.advance(60_000);
    expect(await done).toMatchObject({ refused: 254, unknown: 0 });
  });

  it("reports an address for which there was never a free socket", async () => {
    const { clock, scan } = scanOf(() => "exhausted", { ranges: ["10.0.0.1"] });
    const done = scan.run();
    await clock.advance(60_000);
    expect(await done).toMatchObject({ state: "done", unknown: 1, probes: 9 });
  });

  it("keeps its rate within 5 %", async () => {
    const { clock, scan } = scanOf(() => "refused", {
      ranges: ["10.0.0.0/20"],
      pace: { ratePerSecond: 500 },
    });
    const done = scan.run();
    await clock.advance(5_000);
    expect(scan.progress.probes).toBeGreaterThan(2_375);
    expect(scan.progress.probes).toBeLessThan(2_625);
    const { remainingMs } = scan.progress;
    expect(remainingMs).toBeGreaterThan(2_800);
    expect(remainingMs).toBeLessThan(3_600);
    await clock.advance(10_000);
    await done;
  });

  it("can be cancelled, and keeps its results", async () => {
    const { clock, network, scan } = scanOf(() => "silent", { pace: { ...fast, concurrency: 16 } });
    const abort = new AbortController();
    const done = scan.run(abort.signal);
    const cancelled = expect(done).rejects.toThrow("enough");
    await clock.advance(100);
    abort.abort(new Error("enough"));
    await cancelled;
    expect([network.underWay, clock.timers]).toEqual([0, 0]);
    expect(scan.progress).toMatchObject({ state: "cancelled", addresses: 254 });
    await clock.advance(10_000);
    expect(network.probed).toHaveLength(16);
    await expect(scan.run()).rejects.toThrow("this one is cancelled");
  });

  it("that was cancelled before its start connects to nothing", async () => {
    const { network, scan } = scanOf(() => "open");
    await expect(scan.run(AbortSignal.abort(new Error("never mind")))).rejects.toThrow("never mind");
    expect(network.probed).toEqual([]);
  });

  it("fails with the error of a callback", async () => {
    const clock = new VirtualClock();
    const scan = new Scan(
      { ranges: ["10.0.0.1"], port: 1, seed: 1, expected: { clusterId: "" } },
      {
        clock,
        dialer: new Network(clock, () => "open"),
        onFound: () => {
          throw new Error("no room");
        },
      },
    );
    const done = expect(scan.run()).rejects.toThrow("no room");
    await clock.advance(100);
    await done;
    expect(scan.progress.state).toBe("failed");
  });

  it("never connects to link-local addresses, and scans more than 65,536 addresses only if allowed", async () => {
    const { clock, network, scan } = scanOf(() => "open", { ranges: ["169.254.169.254/30", "10.0.0.1"] });
    const done = scan.run();
    await clock.advance(100);
    expect(await done).toMatchObject({ skipped: 2, open: 1 });
    expect(network.probed).toEqual(["10.0.0.1"]);
    expect(() => scanOf(() => "open", { ranges: ["10.0.0.0/8"] })).toThrow(
      "expected at most 65536 addresses",
    );
    expect(() => scanOf(() => "open", { port: 0 })).toThrow("expected port from 1 to 65535, got 0");
  });

  it("skips millions of excluded addresses without blocking the event loop", async () => {
    const { clock, network, scan } = scanOf(() => "open", {
      ranges: ["10.0.0.0/15"],
      excludes: ["10.0.0.0/15"],
      allowLarge: true,
    });
    const done = scan.run();
    expect(scan.progress.skipped).toBeLessThan(5_000);
    await clock.advance(1);
    expect(await done).toMatchObject({ skipped: 131_070, probes: 0 });
    expect(network.probed).toEqual([]);
  });

  it("finishes each address once for any behaviour of the network", async () => {
    const outcome = fc.constantFrom<ProbeOutcome>("open", "refused", "silent", "exhausted");
    await fc.assert(
      fc.asyncProperty(
        fc.array(outcome, { minLength: 1, maxLength: 40 }),
        fc.integer(),
        async (fates, seed) => {
          let next = 0;
          const { clock, network, scan } = scanOf(() => fates[next++ % fates.length]!, {
            ranges: ["10.0.0.0/26"],
            seed,
            pace: { ...fast, concurrency: 8 },
          });
          const done = scan.run();
          await clock.advance(600_000);
          const { looked, open, refused, silent, unknown, state } = await done;
          expect([state, looked]).toEqual(["done", 62]);
          expect(open + refused + silent + unknown).toBe(62);
          expect(new Set(network.probed).size).toBe(62);
          expect(network.most).toBeLessThanOrEqual(8);
          expect(clock.timers).toBe(0);
        },
      ),
      { numRuns: 25 },
    );
  });
});
