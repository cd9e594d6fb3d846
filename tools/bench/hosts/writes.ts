import type { Clock, Probes } from "@mon/hostmgr/hosts";
import { startSingleMonitor } from "./single-monitor.ts";

/** The Raft commands of one minute. */
export interface WrittenMinute {
  readonly commands: number;
  readonly bytes: number;
}

export interface WriteResults {
  readonly hosts: number;
  readonly flapping: number;
  /** One entry for each minute since the start. */
  readonly minutes: readonly WrittenMinute[];
}

const minuteMs = 60_000;
/** The clock runs this many times faster than real time, which is possible because there is no real I/O. */
export const speed = 30;
/** The cycle is long enough for a host to be marked as down, and then as up again. */
const cycleMs = 180_000;
const goneMs = 100_000;

/** Counts what one broker writes while 1 % of its hosts are gone for 100 s of every 3 minutes. */
export async function countWrites(hosts: number, minutes: number): Promise<WriteResults> {
  const beganMs = Date.now();
  const clock: Clock = {
    now: () => beganMs + (Date.now() - beganMs) * speed,
    setTimeout(callback, delayMs) {
      const timer = setTimeout(callback, delayMs / speed);
      return { cancel: () => clearTimeout(timer) };
    },
  };
  const counted = Array.from({ length: minutes }, () => ({ commands: 0, bytes: 0 }));
  const minute = (): number => Math.floor((clock.now() - beganMs) / minuteMs);
  const connect: Probes["connect"] = async ({ host }) => {
    const number = Number(host.slice(5));
    // The outages of the hosts are staggered.
    const sinceMs = (clock.now() - beganMs + number * 600) % cycleMs;
    if (number % 100 === 0 && sinceMs < goneMs) throw new Error("gone");
  };
  const none = (): Promise<never> => Promise.reject(new Error("expected TCP checks only"));
  const monitor = startSingleMonitor({
    clock,
    hosts,
    port: 1,
    probes: { connect, get: none, grpcHealth: none, run: none },
    addressOf: (host) => `host-${host}`,
    onWrite(bytes) {
      const now = counted[minute()];
      if (now === undefined) return;
      now.commands++;
      now.bytes += bytes;
    },
  });
  await new Promise<void>((resolve) => void clock.setTimeout(resolve, minutes * minuteMs));
  await monitor.stop();
  return { hosts, flapping: Math.ceil(hosts / 100), minutes: counted };
}
