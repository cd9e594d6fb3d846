import { expect, it, onTestFinished, vi } from "vitest";
import { createRing } from "../src/index.ts";
import { defaults } from "../src/parameters.ts";

it.each([
  [{ vnodes: 10 }, ["pass it as { parameters: { vnodes } }"]],
  [{ members: [{ id: "a", vnodes: 3 }] }, ["set its weight"]],
  [{ members: [{ id: "a", port: 1 }] }, []],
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

it("warns of a second argument, and of vnodes of an added member", () => {
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const [ring] = [{}].map(createRing);
  Reflect.apply(createRing, undefined, [{}, { vnodes: 5 }]);
  ring!.add({ id: "a", vnodes: 5 } as never);
  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining("its second argument"),
    expect.stringContaining("add ignores vnodes"),
  ]);
});

it.each(["5", 5n])("names the type of the timestamp %o", (timeMs) => {
  const ring = createRing({ members: [{ id: "a" }] });
  expect(() => ring.ownerOf("h", timeMs as never)).toThrow(`got 5 of type ${typeof timeMs}`);
});
