import { expect, it } from "vitest";
import { InvalidInputError, isInvalidDocument } from "../src/invalid-input.ts";

function thrownBy(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return error;
  }
  throw new Error("nothing was thrown");
}

it("invalid input looks like a RangeError to the callers of released functions", () => {
  const error = new InvalidInputError("expected a port, got 0");
  expect(error).toBeInstanceOf(RangeError);
  expect(String(error)).toBe("RangeError: expected a port, got 0");
});

it("a document is to blame for its refusal and for the limits of the engine, but not for other errors", () => {
  const recurse = (): number => recurse() + 1;
  expect(isInvalidDocument(new InvalidInputError("no panels"))).toBe(true);
  expect(isInvalidDocument(thrownBy(recurse))).toBe(true);
  expect(isInvalidDocument(thrownBy(() => "x".repeat(2 ** 31)))).toBe(true);
  expect(isInvalidDocument(thrownBy(() => new Array(-1)))).toBe(false);
  expect(isInvalidDocument(thrownBy(() => BigInt(0.5)))).toBe(false);
});
