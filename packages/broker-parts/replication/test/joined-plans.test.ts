import type { HostShare, RangeSelection } from "@mon/store/internal";
import { expect, it } from "vitest";
import { JoinedPlans } from "../src/shares/joined-plans.ts";

const selection = (name: string, startMs: number, endMs: number): RangeSelection => ({
  matchers: [{ label: "__name__", type: "=", value: name }],
  range: { startMs, endMs },
});

it("surveys once for the parts of a query that are requested together and read a similar range", async () => {
  const plans = new JoinedPlans(
    async (selections) => [
      { hostIds: selections.map(({ matchers }) => matchers[0]!.value) } as unknown as HostShare,
    ],
    async () => {},
  );
  const [query, other] = [new AbortController().signal, new AbortController().signal];
  const surveyed = async (one: RangeSelection, signal = query) =>
    (await plans.plan([one], signal))![0]!.hostIds.join(" ");
  expect(
    await Promise.all([
      surveyed(selection("a", 0, 300)),
      surveyed(selection("yesterday", -900, -600)),
      surveyed(selection("b", 60, 300)),
      surveyed(selection("long", -3_000, 300)),
      surveyed(selection("c", 0, 300), other),
    ]),
  ).toEqual(["a b", "yesterday", "a b", "long", "c"]);
  // A survey that has begun may miss samples that were acknowledged since.
  expect(await surveyed(selection("later", 0, 300))).toBe("later");
});
