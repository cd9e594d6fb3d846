import { expect, it, onTestFinished, vi } from "vitest";
import { createRing, defaults } from "../src/index.ts";

it.each([
  [{ vnodes: 10 }, ["pass it as { parameters: { vnodes } }"]],
  [{ nodes: [] }, ["ignores nodes: the options are members"]],
  [{ parameters: { replicas: 10 } }, ["ignores parameters.replicas"]],
  [{ parameters: { $typeName: "mon.v1.RingParameters" } }, []],
  [{ members: [], parameters: defaults, hashes: [] }, []],
])("warns of the ignored options in %j, and builds the default ring", (options, warnings) => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  expect(createRing(options as never).parameters).toEqual(defaults);
  expect(warn.mock.calls.map(([message]) => message)).toEqual(
    warnings.map((part) => expect.stringContaining(part)),
  );
});

it.each([[[{ id: "a" }]], ["a"], [null], [{ parameters: 150 }]])("throws for the options %j", (options) => {
  expect(() => createRing(options as never)).toThrow("to be an object");
});
