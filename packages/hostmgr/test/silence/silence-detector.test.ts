import { expect, it } from "vitest";
import { SilenceDetector, type SilenceDetectorOptions } from "../../src/index.ts";

const second = 1_000;
const minute = 60 * second;

/** Hosts that report every ten seconds, in virtual time. */
class Hosts {
  readonly detector: SilenceDetector;
  nowMs = 0;

  constructor(options: Partial<SilenceDetectorOptions> = {}) {
    this.detector = new SilenceDetector(0, { scanMs: 500, ...options });
  }

  /** Lets time pass. @returns what was found: `web-1 silent`, `job ended` */
  pass(lengthMs: number, reporting: readonly string[], canHear = true): string[] {
    const found: string[] = [];
    for (const untilMs = this.nowMs + lengthMs; this.nowMs < untilMs; ) {
      this.nowMs += 500;
      if (this.nowMs % 10_000 === 0)
        for (const key of reporting) this.detector.heard(key, { atMs: this.nowMs });
      const { changed, ended } = this.detector.scan(this.nowMs, canHear);
      found.push(...changed.map((key) => `${key} ${this.detector.reporting(key)?.is}`));
      found.push(...ended.map((key) => `${key} ended`));
    }
    return found;
  }
}

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `web-${i + 1}`);

it("calls a host late, then silent", () => {
  const hosts = new Hosts();
  hosts.pass(11 * minute, ["web-1", "web-2"]);
  expect(hosts.pass(30 * second, ["web-2"])).toEqual(["web-1 late", "web-1 silent"]);
  expect(hosts.detector.reporting("web-1")).toMatchObject({ lastMs: 11 * minute, intervalMs: 10_000 });
  expect(hosts.detector.heard("web-1", { atMs: hosts.nowMs })).toBe(true);
  expect(hosts.detector.reporting("web-1")?.is).toBe("regular");
});

it("a host that stops as announced has ended", () => {
  const hosts = new Hosts();
  hosts.pass(11 * minute, ["web-1", "web-2"]);
  hosts.detector.heard("web-1", { atMs: hosts.nowMs, isLast: true });
  // It was not the last one of this host.
  hosts.detector.heard("web-2", { atMs: hosts.nowMs, isLast: true });
  expect(hosts.pass(minute, ["web-2"])).toEqual(["web-1 ended"]);
  expect(hosts.pass(minute, [])).toEqual(["web-2 late", "web-2 silent"]);
  hosts.detector.heard("web-2", { atMs: hosts.nowMs, isLast: true });
  expect(hosts.pass(minute, [])).toEqual(["web-2 ended"]);
});

it("short-lived hosts end quietly when others of their kind have", () => {
  const hosts = new Hosts();
  const jobs = ["job-1", "job-2", "job-3"];
  hosts.pass(2 * minute, [...jobs, "web-1"]);
  // Nothing is known of them yet.
  expect(hosts.pass(minute, ["web-1"]).filter((each) => each.endsWith("silent"))).toHaveLength(3);
  expect(hosts.pass(60 * minute, ["web-1"])).toEqual(jobs.map((job) => `${job} ended`));
  hosts.pass(2 * minute, ["job-4", "db-1", "web-1"]);
  const found = hosts.pass(minute, ["web-1"]);
  expect(found).toEqual(expect.arrayContaining(["job-4 ended", "db-1 silent"]));
  expect(found).not.toContain("job-4 silent");
  hosts.detector.setShortLivedMs(minute);
  hosts.pass(2 * minute, ["job-5", "web-1"]);
  expect(hosts.pass(minute, ["web-1"])).toContain("job-5 silent");
});

it("a host that another broker knows is known at once", () => {
  const hosts = new Hosts();
  const known = { intervalMs: 10_000, ageMs: 60 * minute };
  hosts.detector.heard("web-1", { atMs: 0, known });
  expect(hosts.pass(30 * second, [])).toEqual(["web-1 late", "web-1 silent"]);
});

it("a host that reported before a restart is silent when it does not return", () => {
  const hosts = new Hosts();
  hosts.detector.expect("web-1", 0, false);
  hosts.detector.expect("web-2", 0, false);
  hosts.detector.expect("web-3", 0, true);
  expect(hosts.pass(16 * minute, ["web-1"])).toEqual(["web-2 late", "web-2 silent"]);
  expect(hosts.detector.reporting("web-3")?.is).toBe("silent");
});

it("waits when nearly all hosts stop at once, since this broker may be cut off", () => {
  const hosts = new Hosts({ localHosts: ["here"] });
  hosts.pass(11 * minute, [...names(10), "here"]);
  const found = hosts.pass(4 * minute, ["here"]);
  expect(found).toHaveLength(10);
  expect(found).not.toContainEqual(expect.stringContaining("silent"));
  expect(hosts.detector.cutOff).toMatchObject({ of: 10 });
  // All hosts but one return, and that one is reported as silent.
  expect(hosts.pass(5 * minute, [...names(9), "here"])).toEqual(["web-10 silent"]);
  expect(hosts.detector.cutOff).toBeUndefined();
});

it("calls hosts silent when half of them are at once, or an administrator says so", () => {
  const hosts = new Hosts();
  hosts.pass(11 * minute, names(10));
  const found = hosts.pass(minute, names(5));
  expect(found.filter((each) => each.endsWith("silent"))).toHaveLength(5);
  hosts.pass(minute, []);
  hosts.nowMs += 500;
  expect(hosts.detector.scan(hosts.nowMs, true, true).changed).toHaveLength(5);
});

it("a stall or an unreachable broker delays the silence of a host, but not its lateness", () => {
  const hosts = new Hosts();
  hosts.pass(11 * minute, names(3));
  hosts.nowMs += 10 * minute;
  expect(hosts.pass(15 * second, names(3))).toEqual(names(3).map((key) => `${key} late`));
  expect(hosts.pass(5 * minute, names(2), false)).toEqual(["web-3 late"]);
  expect(hosts.pass(30 * second, names(2), false)).toEqual(["web-3 silent"]);
});

it("learns the true interval while it is stalled again and again", () => {
  const hosts = new Hosts();
  for (let i = 0; i < 12; i++) {
    hosts.pass(9 * second, [], false);
    hosts.nowMs += second;
    hosts.detector.heard("web-1", { atMs: hosts.nowMs });
  }
  expect(hosts.pass(5 * minute, ["web-1"])).toEqual([]);
  expect(hosts.detector.reporting("web-1")?.intervalMs).toBeCloseTo(10_000, -3);
});
