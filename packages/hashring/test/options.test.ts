import { expect, it } from "vitest";
import { Balancer, createRing, deserializeRing } from "../src/index.ts";
import { defaults } from "../src/parameters.ts";

it.each([
  [{ vnodes: 10 }, "pass it as { parameters: { vnodes } }"],
  [{ replicationFactor: 3 }, "pass it as { parameters: { replicationFactor } }"],
  [{ members: [{ id: "a", vnodes: 3 }] }, "set its weight"],
  [{ members: [{ id: "a", wieght: 0 }] }, "member a has no field wieght: its fields are id, weight, zone"],
  [{ nodes: [] }, "createRing has no option nodes: its options are members"],
  [{ parameters: { replicas: 10 } }, "createRing has no parameter replicas"],
])("refuses the unknown option in %j", (options, message) => {
  expect(() => createRing(options as never)).toThrow(message);
});

it.each([
  { members: [{ id: "a", $typeName: "mon.v1.Member" }] },
  { parameters: { $typeName: "mon.v1.RingParameters" } },
  { members: [], parameters: defaults, hashes: [] },
])("builds the default ring from %j", (options) => {
  expect(createRing(options as never).parameters).toEqual(defaults);
});

it.each([[[{ id: "a" }]], ["a"], [null], [{ parameters: 150 }]])("throws for the options %j", (options) => {
  expect(() => createRing(options as never)).toThrow("to be an object");
});

it("refuses a second argument, and vnodes of an added member", () => {
  const [ring] = [{}].map(createRing);
  expect(() => Reflect.apply(createRing, undefined, [{}, { vnodes: 5 }])).toThrow("no second argument");
  expect(() => ring!.add({ id: "a", vnodes: 5 } as never)).toThrow("member a has no field vnodes");
});

it.each(["5", 5n])("names the type of the timestamp %o", (timeMs) => {
  const ring = createRing({ members: [{ id: "a" }] });
  expect(() => ring.ownerOf("h", timeMs as never)).toThrow(`got 5 of type ${typeof timeMs}`);
});

it("refuses an unknown option of deserializeRing, and a Balancer without a ring", () => {
  const text = createRing().serialize();
  expect(() => deserializeRing(text, { hash: [] } as never)).toThrow("deserializeRing has no option hash");
  expect([text].map(deserializeRing as (text: string) => unknown)).toHaveLength(1);
  expect(() => new Balancer({ loadFactor: 2 } as never)).toThrow("expected a ring");
});

it("refuses an asynchronous predicate, whose promise would accept every member", () => {
  const ring = createRing({ members: [{ id: "a" }] });
  const accepts = (async () => false) as never;
  expect(() => ring.ownerWhere("k", accepts)).toThrow("returned a promise");
  expect(() => new Balancer(ring).acquire("k", accepts)).toThrow("returned a promise");
});
