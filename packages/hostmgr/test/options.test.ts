import { expect, it } from "vitest";
import { BeaconReader, CheckScheduler, HostMonitor, HostRegistry, Scan } from "../src/hosts.ts";
import { Autoscaler, ClusterScaler, ScalingRunner } from "../src/scaling.ts";
import { pollingSource, TargetDiscovery } from "../src/targets.ts";

const wrong = { minBroker: 1 } as never;
const unused = {} as never;

it.each(
  Object.entries({
    Autoscaler: () => new Autoscaler(wrong),
    BeaconReader: () => new BeaconReader(unused, wrong),
    CheckScheduler: () => new CheckScheduler(unused, wrong),
    ClusterScaler: () => new ClusterScaler(unused, wrong),
    HostMonitor: () => new HostMonitor(unused, wrong),
    HostRegistry: () => new HostRegistry(wrong),
    pollingSource: () => pollingSource(wrong, async () => {}),
    ScalingRunner: () => new ScalingRunner(unused, wrong),
    Scan: () => new Scan(wrong, unused),
    TargetDiscovery: () => new TargetDiscovery(unused, wrong),
  }),
)("%s refuses an unknown option", (name, create) => {
  expect(create).toThrow(`${name} has no option minBroker`);
});
