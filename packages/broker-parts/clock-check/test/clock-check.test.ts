import { describe, expect, it } from "vitest";
import { ClockCheck } from "../src/clock-check.ts";
import type { Sender } from "../src/report-times.ts";

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;
const nowMs = Date.parse("2026-12-24T12:00:00Z");

/** A machine whose clock can be set, and what runs on it. */
class Machine {
  clockMs: number;
  upMs = 12_345;
  check = this.#start();

  constructor(clockMs = nowMs) {
    this.clockMs = clockMs;
  }

  #start(): ClockCheck {
    return new ClockCheck({
      now: () => this.clockMs,
      monotonicNow: () => this.upMs,
      aheadMs: () => 10 * minute,
      retentionMs: () => 7 * day,
    });
  }

  /** Advances time, with the broker checking the clock meanwhile. */
  run(ms: number): void {
    const steps = Math.ceil(ms / hour);
    for (let i = 0; i < steps; i++) {
      this.clockMs += ms / steps;
      this.upMs += ms / steps;
      void this.check.problem;
    }
  }

  /** The broker starts again after a while, on a machine that may have been off. */
  restart(offMs: number, clockMs = this.clockMs + offMs): void {
    const { known } = this.check;
    this.clockMs = clockMs;
    this.upMs = 99;
    this.check = this.#start();
    if (known !== undefined) this.check.begin(known);
    void this.check.problem;
  }

  expectRight(): void {
    expect([this.check.problem, this.check.ageClockMs]).toEqual([undefined, this.clockMs]);
  }

  /** Delivers reports whose timestamps are `newerMs` ahead of the clock. */
  hear(sender: Sender, newerMs: number, hosts = 1): void {
    for (let i = 0; i < hosts; i++)
      this.check.judgeOf(sender).heard(`${sender} ${i} ${newerMs}`, this.clockMs + newerMs);
  }
}

describe("a clock that is far ahead", () => {
  const leapt = (): Machine => {
    const machine = new Machine();
    machine.run(hour);
    machine.restart(minute, machine.clockMs + 30 * day);
    return machine;
  };

  it("deletes nothing: ages are counted from the time that was known, and that goes on", () => {
    const machine = leapt();
    expect(machine.check.problem).toMatch(/^this clock is 30 days ahead of the last known time: no data is/);
    const { ageClockMs } = machine.check;
    expect(ageClockMs).toBe(nowMs + hour);
    machine.run(2 * hour);
    expect(machine.check.ageClockMs).toBe(ageClockMs + 2 * hour);
  });

  it("is in doubt also when it was set while the broker ran, even if programs on the same machine agree with it", () => {
    const machine = new Machine();
    machine.run(day);
    machine.clockMs += 3 * day;
    machine.hear("same machine", 0);
    expect(machine.check.isAhead).toBe(true);
    machine.run(hour);
    machine.hear("same machine", 0);
    expect(machine.check.isAhead).toBe(true);
  });

  it("is in doubt after a restart, too, though reports were stored by it", () => {
    const machine = leapt();
    machine.run(hour);
    machine.hear("same machine", 0);
    machine.restart(minute);
    expect(machine.check.isAhead).toBe(true);
    expect(machine.check.ageClockMs).toBe(nowMs + 2 * hour);
  });

  it("is believed when the broker has run for a day with it, over restarts (D5)", () => {
    const machine = leapt();
    machine.run(20 * hour);
    machine.restart(8 * hour);
    machine.run(3.9 * hour);
    expect(machine.check.isAhead).toBe(true);
    machine.run(0.1 * hour);
    machine.expectRight();
  });

  it("is believed after five minutes when reports of other machines agree with it", () => {
    const machine = leapt();
    machine.hear("elsewhere", -200);
    expect(machine.check.isAhead).toBe(true);
    machine.run(5 * minute);
    expect(machine.check.problem).toBeUndefined();
  });

  it("is not believed as long as as many contradict it", () => {
    const machine = leapt();
    for (let hours = 0; hours < 48; hours++) {
      machine.hear("elsewhere", 0, 2);
      machine.hear("elsewhere", -30 * day, 2);
      machine.run(hour);
      expect(machine.check.isAhead).toBe(true);
    }
    machine.run(23 * hour);
    expect(machine.check.isAhead).toBe(true);
    machine.run(2 * hour);
    expect(machine.check.isAhead).toBe(false);
  });

  it("is right as soon as it is set right", () => {
    const machine = leapt();
    machine.run(5 * minute);
    machine.hear("same machine", 0);
    machine.clockMs -= 30 * day;
    machine.expectRight();
    machine.restart(minute);
    expect(machine.check.problem).toBeUndefined();
  });

  it("is nothing unusual when a broker was off over a night, or has never run", () => {
    const machine = new Machine();
    expect(machine.check.problem).toBeUndefined();
    machine.restart(14 * hour);
    machine.expectRight();
  });
});

describe("a clock that is behind", () => {
  const behind = (sender?: Sender) => (machine: Machine) => machine.check.judgeOf(sender).behind;

  it.each([
    ["an hour", nowMs + minute - hour, "60 minutes"],
    ["in 1970", minute, "57 years"],
  ])("has reports that are too new wait: %s", (_, clockMs, length) => {
    const machine = new Machine();
    machine.run(minute);
    machine.restart(minute, clockMs);
    const problem = `this clock is ${length} behind: reports that are too new for it are refused until it is right`;
    expect(machine.check.problem).toBe(problem);
    expect(behind("elsewhere")(machine)).toBe(problem);
    machine.run(hour);
    machine.hear("same machine", 0);
    expect(machine.check.problem).toBe(problem);
    expect(machine.check.ageClockMs).toBe(machine.clockMs);
    machine.clockMs = nowMs + 2 * hour;
    expect(machine.check.problem).toBeUndefined();
  });

  it("is found out at the first start of all, when it shows a time before there was this program", () => {
    const machine = new Machine(minute);
    expect(machine.check.problem).toMatch(/^this clock is 56 years behind/);
    machine.run(2 * day);
    expect(machine.check.problem).toMatch(/^this clock is 56 years behind/);
    machine.clockMs = nowMs;
    machine.expectRight();
  });

  it("is found out when it is set back while the broker runs", () => {
    const machine = new Machine();
    machine.run(day);
    machine.hear("elsewhere", 0);
    machine.clockMs -= hour;
    machine.hear("elsewhere", hour);
    expect(machine.check.problem).toMatch(/^this clock is 60 minutes behind/);
    machine.hear("same machine", 0);
    expect(machine.check.problem).toMatch(/^this clock is 60 minutes behind/);
  });

  it("is found out by the reports of several machines, and not by that of one", () => {
    const machine = new Machine();
    machine.run(day);
    machine.hear("elsewhere", hour);
    expect(machine.check.problem).toBeUndefined();
    machine.hear("elsewhere", 2 * hour);
    expect(machine.check.problem).toMatch(/^this clock is 2 hours behind/);
    machine.hear("elsewhere", 0);
    expect(machine.check.problem).toBeUndefined();
  });

  it("was ahead before, when programs of the machine go on by it", () => {
    const machine = new Machine(nowMs + 3 * hour);
    machine.run(hour);
    machine.hear("same machine", 0);
    machine.clockMs -= 3 * hour;
    expect(machine.check.problem).toMatch(/^this clock is 3 hours behind/);
    machine.hear("same machine", 0);
    expect(machine.check.problem).toBeUndefined();
  });

  it("is believed when the broker has run for a day with it, or another machine agrees: the one before was wrong", () => {
    const machine = new Machine(nowMs + 30 * day);
    machine.run(hour);
    machine.restart(minute, nowMs);
    expect(machine.check.problem).toMatch(/^this clock is 30 days behind/);
    machine.run(day);
    expect(machine.check.problem).toBeUndefined();
    machine.clockMs += day;
    machine.run(hour);
    machine.restart(minute, nowMs + day);
    expect(machine.check.problem).toMatch(/^this clock is 25 hours behind/);
    machine.hear("elsewhere", 0);
    expect(machine.check.problem).toBeUndefined();
  });

  it("is right as long as what is stored is no newer than reports may be", () => {
    const machine = new Machine();
    machine.check.begin({ knownMs: nowMs + 10 * minute, doubtedMs: 0 });
    expect(machine.check.problem).toBeUndefined();
  });
});

it("a sender that forwards many hosts ends the doubt after a long shutdown, but has only one vote, and releases no deletion", () => {
  const machine = new Machine();
  const forward = (): void => {
    for (let i = 0; i < 200; i++)
      machine.check.judgeOf("unverified", "prometheus").heard(`host-${i}`, machine.clockMs);
  };
  machine.restart(3 * day);
  forward();
  expect(machine.check.doubt).toContain("3 days ahead");
  machine.run(6 * minute);
  // It may run in a container on this machine, with the same wrong clock.
  expect([machine.check.doubt, machine.check.isAhead]).toEqual([undefined, true]);
  machine.run(day);
  machine.expectRight();

  machine.restart(0, machine.clockMs + 30 * day);
  machine.check.judgeOf("elsewhere").heard("agent", machine.clockMs - 30 * day);
  forward();
  machine.run(6 * minute);
  expect(machine.check.isAhead).toBe(true);
});
