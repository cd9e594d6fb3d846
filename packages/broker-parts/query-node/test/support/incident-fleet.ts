/** A seeded fleet with one incident: two databases saturate, and two minutes later twelve API servers fail. */
import { Labels, type SeriesSamples } from "@mon/promql";

const minuteMs = 60_000;
const dayMs = 86_400_000;

export const incident: { readonly startMs: number; readonly endMs: number } = {
  startMs: Date.UTC(2026, 0, 6, 3),
  endMs: Date.UTC(2026, 0, 6, 3, 40),
};

export const causes: readonly string[] = ["db-eu-01", "db-eu-02"];

export const isPlanted = (host: string): boolean => causes.includes(host) || host.startsWith("api-eu-");

/** What is added to the data. */
export interface Disturbance {
  readonly seed: number;
  readonly intervalMs: number;
  /** The standard deviation of the logarithm of a random factor. */
  readonly noise: number;
  /** The correlation of the noise from one sample to the next. */
  readonly memory: number;
  /** The amplitude of the daily cycle, as a share of the mean. */
  readonly cycle: number;
  /** Restarts of a host in an hour. Each resets its counters and loses the samples of up to five minutes. */
  readonly restarts: number;
}

/** Returns a generator of numbers in [0, 1) (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** A gauge's value or a counter's rate, from the load (1 on average) and the share of the incident (0 or 1). */
type Shape = (load: number, hit: number) => number;

function shapesOf(host: string, random: () => number): [selector: string, shape: Shape][] {
  const [db, api] = [Number(causes.includes(host)), Number(host.startsWith("api-eu-"))];
  const [cpu, memory, traffic] = [0.08 + 0.2 * random(), 0.3 + 0.4 * random(), 1e6 * (1 + 4 * random())];
  const busy: Shape = (load, hit) => Math.min(1, cpu * load + 0.58 * db * hit);
  const shapes: [string, Shape][] = [
    ["up", () => 1],
    ["cpu_seconds_total mode=user", busy],
    ["cpu_seconds_total mode=idle", (load, hit) => 1 - busy(load, hit)],
    ["load1", (load, hit) => 4 * busy(load, hit)],
    ["memory_ratio", (load, hit) => memory * load ** 0.1 + 0.15 * db * hit],
    ["disk_written_bytes_total", (load, hit) => 2e6 * load + 2e8 * db * hit],
    ["network_receive_bytes_total", (load, hit) => traffic * load * (1 - 0.6 * api * hit)],
    ["network_transmit_bytes_total", (load, hit) => 0.7 * traffic * load * (1 - 0.6 * api * hit)],
    ["network_drops_total", () => (random() < 0.05 ? 1 / 240 : 0)],
  ];
  if (/^(?:web|api)/.test(host))
    shapes.push(
      ["http_requests_total code=200", (load, hit) => 50 * load * (1 - 0.5 * api * hit)],
      ["http_requests_total code=500", (load, hit) => 0.05 * load + 20 * api * hit],
      ["http_latency_seconds", (load, hit) => 0.05 * load + 1.8 * api * hit],
    );
  if (host === "api-us-01")
    for (let user = 0; user < 400; user++)
      shapes.push([`session_seconds user=${user}`, () => 1_000 * random()]);
  return shapes;
}

/** Generates the 1,660 series of 120 hosts in a range of time. */
export function* fleetSeries(
  disturbance: Disturbance,
  startMs: number,
  endMs: number,
): Generator<SeriesSamples> {
  const { seed, intervalMs, noise, memory, cycle, restarts } = disturbance;
  const random = seededRandom(seed);
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
  for (const region of ["ap", "eu", "us"]) {
    const phase = 2 * Math.PI * random();
    for (const [role, count] of Object.entries({ api: 12, cache: 6, db: 6, web: 16 })) {
      for (let number = 1; number <= count; number++) {
        const host = `${role}-${region}-${String(number).padStart(2, "0")}`;
        const hitMs = incident.startMs + (role === "api" ? 2 * minuteMs : 0);
        const times: { atMs: number; isRestart: boolean }[] = [];
        for (let atMs = startMs + Math.floor(random() * intervalMs); atMs <= endMs; atMs += intervalMs) {
          const isRestart = random() < (restarts * intervalMs) / (60 * minuteMs);
          if (isRestart) atMs += Math.floor(random() * 5 * minuteMs);
          if (atMs <= endMs) times.push({ atMs, isRestart });
        }
        const timestampsMs = Float64Array.from(times, ({ atMs }) => atMs);
        for (const [selector, shape] of shapesOf(host, random)) {
          const [name, label] = selector.split(" ") as [string, string?];
          let [deviation, total] = [normal(), 1e4];
          const values = Float64Array.from(times, ({ atMs, isRestart }) => {
            deviation = memory * deviation + Math.sqrt(1 - memory ** 2) * normal();
            const load =
              (1 + cycle * Math.sin((2 * Math.PI * atMs) / dayMs + phase)) * Math.exp(noise * deviation);
            const value = shape(load, Number(atMs >= hitMs && atMs < incident.endMs));
            if (!name.endsWith("_total")) return value;
            total = isRestart ? 0 : total + (value * intervalMs) / 1_000;
            return total;
          });
          const labels = Labels.from([
            ["__name__", name],
            ["instance", host],
            ...(label ? [label.split("=") as [string, string]] : []),
          ]);
          yield { labels, timestampsMs, values };
        }
      }
    }
  }
}
