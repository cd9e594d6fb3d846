import { expect, it } from "vitest";
import { defaultSilenceOptions, ReportDeadlines } from "../../src/silence/report-deadlines.ts";

const second = 1_000;
const minute = 60 * second;

/** Hosts that report every ten seconds, in virtual time. */
class Hosts {
  nowMs = 0;
  isStalled = false;
  readonly deadlines: ReportDeadlines = new ReportDeadlines(
    0,
    { ...defaultSilenceOptions, scanMs: 500 },
    {
      mayEnd: () => undefined,
      isDown: (key) => this.deadlines.reporting(key)?.is === "silent",
      mayHaveMissed: () => this.isStalled,
    },
  );

  /** Lets time pass. @returns what was found: `web-1 silent`, `job ended` */
  pass(lengthMs: number, reporting: readonly string[]): string[] {
    const found: string[] = [];
    for (const untilMs = this.nowMs + lengthMs; this.nowMs < untilMs; ) {
      this.nowMs += 500;
      if (this.nowMs % 10_000 === 0)
        for (const key of reporting) this.deadlines.heard(key, { atMs: this.nowMs });
      const { changed, ended } = this.deadlines.scan(this.nowMs);
      found.push(...changed.map((key) => `${key} ${this.deadlines.reporting(key)?.is}`));
      found.push(...ended.map((key) => `${key} ended`));
    }
    return found;
  }
}

it("calls a host late, then silent", () => {
  const hosts = new Hosts();
  hosts.pass(11 * minute, ["web-1", "web-2"]);
  expect(hosts.pass(30 * second, ["web-2"])).toEqual(["web-1 late", "web-1 silent"]);
  expect(hosts.deadlines.reporting("web-1")).toMatchObject({ lastMs: 11 * minute, intervalMs: 10_000 });
  expect(hosts.deadlines.heard("web-1", { atMs: hosts.nowMs })).toBe(true);
  expect(hosts.deadlines.reporting("web-1")?.is).toBe("regular");
});

it("a host that stops as announced has ended", () => {
  const hosts = new Hosts();
  hosts.pass(11 * minute, ["web-1", "web-2"]);
  hosts.deadlines.heard("web-1", { atMs: hosts.nowMs, isLast: true });
  // It was not the last one of this host.
  hosts.deadlines.heard("web-2", { atMs: hosts.nowMs, isLast: true });
  expect(hosts.pass(minute, ["web-2"])).toEqual(["web-1 ended"]);
  expect(hosts.pass(minute, [])).toEqual(["web-2 late", "web-2 silent"]);
  hosts.deadlines.heard("web-2", { atMs: hosts.nowMs, isLast: true });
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
  hosts.deadlines.setShortLivedMs(minute);
  hosts.pass(2 * minute, ["job-5", "web-1"]);
  expect(hosts.pass(minute, ["web-1"])).toContain("job-5 silent");
});

it("a host that another broker knows is known at once", () => {
  const hosts = new Hosts();
  const known = { intervalMs: 10_000, ageMs: 60 * minute };
  hosts.deadlines.heard("web-1", { atMs: 0, known });
  expect(hosts.pass(30 * second, [])).toEqual(["web-1 late", "web-1 silent"]);
});

it("a host that reported before a restart is silent when it does not return", () => {
  const hosts = new Hosts();
  hosts.deadlines.expect("web-1", { lastMs: 0, is: "regular", former: undefined });
  hosts.deadlines.expect("web-2", { lastMs: 0, is: "regular", former: undefined });
  hosts.deadlines.expect("web-3", { lastMs: 0, is: "silent", former: undefined });
  expect(hosts.pass(16 * minute, ["web-1"])).toEqual(["web-2 late", "web-2 silent"]);
  expect(hosts.deadlines.reporting("web-3")?.is).toBe("silent");
});

it("learns the true interval while it is stalled again and again", () => {
  const hosts = new Hosts();
  hosts.isStalled = true;
  for (let i = 0; i < 12; i++) {
    hosts.pass(9 * second, []);
    hosts.nowMs += second;
    hosts.deadlines.heard("web-1", { atMs: hosts.nowMs });
  }
  hosts.isStalled = false;
  expect(hosts.pass(5 * minute, ["web-1"])).toEqual([]);
  expect(hosts.deadlines.reporting("web-1")?.intervalMs).toBeCloseTo(10_000, -3);
});
