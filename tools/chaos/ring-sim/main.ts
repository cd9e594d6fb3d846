/**
 * `npm run sim:ring` simulates the hash ring alone for a day, with a hundred brokers and a million hosts.
 */
import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { main, root } from "../../setup.mjs";
import { integerOption } from "../integer-option.ts";
import { type Day, type DayOptions, simulateDay } from "./day.ts";
import { drawDay } from "./picture.ts";
import { renderDays } from "./report.ts";
import { ringBytes } from "./ring-memory.ts";

const help = `Simulates a day of brokers that come and go, and says how even the ring is and what its changes copy.

  npm run sim:ring
  npm run sim:ring -- --brokers 10 --hosts 10000 --hours 6

  --brokers N     initial number of brokers (default 100)
  --hosts N       (default 1000000)
  --hours N       (default 24)
  --changes N     ring changes per hour (default 2)
  --copies N      replication factor (default 2)
  --step N        minutes from a count of hosts to the next (default 10)
  --seed N        (default 1)
  --write         also write docs/benchmarks/ring.md and docs/images/ring-day.svg
  --help
`;

await main(async () => {
  const { values } = parseArgs({
    options: {
      brokers: { type: "string", default: "100" },
      hosts: { type: "string", default: "1000000" },
      hours: { type: "string", default: "24" },
      changes: { type: "string", default: "2" },
      copies: { type: "string", default: "2" },
      step: { type: "string", default: "10" },
      seed: { type: "string", default: "1" },
      write: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return 0;
  }
  const options: Omit<DayOptions, "zones"> = {
    brokers: integerOption("--brokers", values.brokers, 3, 1_000),
    hosts: integerOption("--hosts", values.hosts, 1, 10_000_000),
    hours: integerOption("--hours", values.hours, 1, 168),
    changesPerHour: integerOption("--changes", values.changes, 1, 60),
    replicationFactor: integerOption("--copies", values.copies, 1, 5),
    stepMinutes: integerOption("--step", values.step, 1, 60),
    seed: integerOption("--seed", values.seed, 0, 0xffffffff),
  };
  const bytes = ringBytes(options.brokers, options.replicationFactor);
  const days = new Map<string, Day>([
    ["no zones", simulateDay({ ...options, zones: 0 })],
    ["three zones", simulateDay({ ...options, zones: 3 })],
  ]);
  const text = renderDays(days, options, bytes);
  process.stdout.write(text);
  if (!values.write) return 0;
  fs.writeFileSync(path.join(root, "docs", "benchmarks", "ring.md"), text);
  const picture = drawDay(days.get("no zones")!, options.hours);
  fs.writeFileSync(path.join(root, "docs", "images", "ring-day.svg"), picture);
  return 0;
});
