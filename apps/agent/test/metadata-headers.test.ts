import fc from "fast-check";
import { expect, it } from "vitest";
import { MetadataHeaders } from "../src/metadata-headers.ts";

const name = fc.constantFrom("grpc-status", "Grpc-Status", "authorization", "TE");
const value = fc.constantFrom("0", " padded ", "Bearer a,b");
const change = fc.tuple(fc.constantFrom("set", "append", "delete"), name, value);

it("holds what Node's Headers do after the same changes", () => {
  const property = fc.property(fc.dictionary(name, value), fc.array(change), name, (init, changes, asked) => {
    const [ours, nodes] = [MetadataHeaders as unknown as typeof Headers, Headers].map((Class) => {
      const headers = new Class(new Class(init));
      for (const [method, key, text] of changes) headers[method](key, text);
      const visited = {};
      headers.forEach((text, key) => void Object.assign(visited, { [key]: text }));
      return [visited, headers.get(asked), headers.has(asked)];
    });
    expect(ours).toEqual(nodes);
  });
  fc.assert(property, { seed: 1 });
});
