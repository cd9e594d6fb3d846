// A registry of 10,000 hosts, each with one check.
import { runBenchmark } from "../../../tools/bench/library.ts";
import { HostRegistry } from "../src/hosts.ts";

const hostIds = Array.from({ length: 10_000 }, (_, i) => `web-${i}`);

function register(): HostRegistry {
  const registry = new HostRegistry();
  for (const hostId of hostIds) registry.see({ source: "file", hostId, atMs: 0 });
  return registry;
}

const registry = register();
let atMs = 0;

function checkAll(): number {
  atMs += 30_000;
  for (const hostId of hostIds)
    registry.checked(hostId, { checkId: "tcp", status: "passing", atMs, durationMs: 2, output: "" });
  registry.judge(atMs);
  return hostIds.length;
}

await runBenchmark(import.meta.url, [
  { name: "registry/register", unit: "hosts", run: () => register().size },
  { name: "registry/check-and-judge", unit: "hosts", run: checkAll },
]);
