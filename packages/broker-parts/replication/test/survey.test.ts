import { expect, it } from "vitest";
import { type SurveyedStore, surveyedHostsMax, surveyStore } from "../src/shares/survey.ts";

const MiB = 2 ** 20;

it("limits a survey by the memory for queries, the number of members, and the size of a message", () => {
  expect(surveyedHostsMax(128 * MiB, 3)).toBe(31_956);
  expect(surveyedHostsMax(128 * MiB, 6)).toBe(15_978);
  expect(surveyedHostsMax(1_024 * MiB, 3)).toBe(100_000);
});

it("gives no survey of too many hosts, and lets the store stop before it lists them", async () => {
  const limits: unknown[] = [];
  const store: SurveyedStore = {
    async targets({ targetsMax }) {
      limits.push(targetsMax);
      return ["a", "b", "c"].map((hostId) => ({ hostId, labels: [] }));
    },
    checksums: async ({ hostIds }) => new BigUint64Array(hostIds.length),
  };
  const selections = [{ matchers: [], range: { startMs: 0, endMs: 1 } }];
  const request = { epoch: 1, selections, boundsMs: [0, 2], signal: new AbortController().signal };
  expect((await surveyStore(store, request, 3))?.hosts).toHaveLength(3);
  expect(await surveyStore(store, request, 2)).toBeUndefined();
  expect(limits).toEqual([6, 4]);
});
