import { hostLabels } from "@mon/promql/internal";
import { noInstance } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { InstancePlaces } from "../src/series/instance-places.ts";
import { SharedInstances } from "../src/series/shared-instances.ts";

function storedOf(hostId: string, name: string, instance?: string) {
  const series = { name, labels: instance === undefined ? [] : [{ name: "instance", value: instance }] };
  return { hostId, series, labels: hostLabels(hostId, series) };
}

const anyStored = fc
  .uniqueArray(
    fc.tuple(
      fc.constantFrom("a", "b", "c"),
      fc.constantFrom("x", "y", "z"),
      fc.constantFrom(undefined, "a", "b", "pod", noInstance),
    ),
    { selector: String },
  )
  .map((all) => all.map((one) => storedOf(...one)));

const watchedSenders = ["a", "b"].flatMap((hostId) => [
  storedOf(hostId, "battery", hostId),
  storedOf(hostId, "mon_host_up"),
  storedOf(hostId, "signal", hostId),
]);

function sharedOf(stored: readonly ReturnType<typeof storedOf>[]): SharedInstances {
  const shared = new SharedInstances();
  for (const { hostId, series } of stored) shared.add(hostId, series);
  return shared;
}

it("finds the instance and the hosts of all series with equal labels", () => {
  fc.assert(
    fc.property(anyStored, fc.boolean(), (stored, areTargets) => {
      const targets = stored.map(({ hostId, series }) => ({ hostId, labels: series.labels }));
      const { values, hostIds } = areTargets ? new SharedInstances().addTargets(targets) : sharedOf(stored);
      const repeated = [...Map.groupBy(stored, ({ labels }) => labels.key).values()].filter(
        ({ length }) => length > 1,
      );
      for (const { hostId, labels } of repeated.flat()) {
        expect(values).toContain(labels.get("instance"));
        expect(hostIds).toContain(hostId);
      }
    }),
    { numRuns: 1_000 },
  );
});

it("has no two series with equal labels at home, and answers the same twice", () => {
  fc.assert(
    fc.property(anyStored, (stored) => {
      const places = new InstancePlaces();
      const atHome = () => stored.filter(({ hostId, series }) => places.isAtHome(hostId, series));
      const first = atHome();
      expect(new Set(first.map(({ labels }) => labels.key)).size).toBe(first.length);
      expect(atHome()).toEqual(first);
    }),
  );
});

it("compares no series of a sender with the history of its state", () => {
  const places = new InstancePlaces();
  expect(sharedOf(watchedSenders).values).toEqual(new Set());
  expect(watchedSenders.filter(({ hostId, series }) => !places.isAtHome(hostId, series))).toEqual([]);
});
