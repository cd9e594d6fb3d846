import { fragmentFromSamples, type Matcher } from "@mon/store";
import { expect, it } from "vitest";
import { openStore, retireAtOnce, t0, temporaryDirectory } from "./directory.ts";

const is = (label: string, value: string): Matcher => ({ label, type: "=", value });

it("leaves out the hosts that lack a selected metric or label, unless it may be among their retired series", async () => {
  const store = await openStore(await temporaryDirectory(), { now: () => t0 + 1_000, options: retireAtOnce });
  const scrape = (hostId: string, name: string, job: string) =>
    fragmentFromSamples(hostId, t0, [{ name, labels: { instance: hostId, job }, value: 1 }]);
  await store.write([scrape("retired", "rare", "old")]);
  await store.pack(Number.POSITIVE_INFINITY);
  expect((await store.stats()).retiredSeries).toBe(1);
  await store.write(
    [..."abcdef"].map((hostId) => scrape(hostId, hostId === "c" ? "rare" : "up", `job-${hostId}`)),
  );
  const hostsWith = async (...matchers: Matcher[]) =>
    (await store.hosts({ limit: 100, matchers })).map(({ hostId }) => hostId);

  expect(await hostsWith(is("__name__", "rare"))).toEqual(["c", "retired"]);
  expect(await hostsWith(is("__name__", "up"), is("job", "job-e"))).toEqual(["e", "retired"]);
  expect(await hostsWith(is("__name__", "absent"))).toEqual(["retired"]);
  expect(await hostsWith(is("zone", ""), is("__host__", "a"))).toContain("a");
});
