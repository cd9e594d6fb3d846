import { expect, it } from "vitest";
import { decodeSamples, Kind } from "../src/index.ts";
import { encodeSamples } from "../src/sample/encode-samples.ts";

it("tells texts apart whose bytes have the same hash, or are the codes of another text's characters", () => {
  const values = ["Aa", "BB", "Aa", "é", "Ã©", "é", "x".repeat(65)];
  const decoded = values.map((value) => {
    const sample = { name: "up", labels: [{ name: "l", value }], kind: Kind.gauge, value: 1, flags: 0 };
    return decodeSamples(encodeSamples([sample]))[0]!.labels[0]!.value;
  });
  expect(decoded).toEqual(values);
});
