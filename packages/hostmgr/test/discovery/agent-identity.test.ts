import { describe, expect, it } from "vitest";
import { type AgentIdentity, identityOf, judgeIdentity } from "../../src/discovery/agent-identity.ts";

const agent: AgentIdentity = {
  agent: "mon-agent",
  version: "1.4.0",
  hostId: "web-1",
  clusterId: "c-1",
  protocol: { min: 2, max: 3 },
};

const bytes = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

describe("an agent's answer", () => {
  it("is parsed, with unknown fields ignored", () => {
    expect(identityOf(bytes({ ...agent, colour: "red" }))).toEqual(agent);
    expect(identityOf(bytes({ ...agent, clusterId: "" }))).toEqual({ ...agent, clusterId: "" });
  });

  it.each([
    ["no JSON", new TextEncoder().encode("220 mail ready\r\n")],
    ["no UTF-8", Uint8Array.of(0x22, 0xff, 0x22)],
    ["nothing", new Uint8Array()],
    ["null", bytes(null)],
    ["a list", bytes([agent])],
    ["a host id that no broker takes", bytes({ ...agent, hostId: "../etc" })],
    ["a cluster id with a line in it", bytes({ ...agent, clusterId: "a\nb" })],
    ["no cluster id", bytes({ ...agent, clusterId: undefined })],
    ["a version that is none", bytes({ ...agent, version: "1.4" })],
    ["a version with zeros before it", bytes({ ...agent, version: "01.4.0" })],
    ["a protocol upside down", bytes({ ...agent, protocol: { min: 3, max: 2 } })],
    ["a protocol of halves", bytes({ ...agent, protocol: { min: 0.5, max: 2 } })],
    ["a name of markup", bytes({ ...agent, agent: "<b>" })],
  ])("is not %s", (_, body) => {
    expect(identityOf(body)).toBeUndefined();
  });
});

describe("an agent", () => {
  const expected = {
    clusterId: "c-1",
    protocol: { min: 1, max: 2 },
    versionMin: "1.0.0",
    versionBelow: "2.0.0",
  };

  it.each([
    [{}, "accepted"],
    [{ clusterId: "" }, "accepted"],
    [{ clusterId: "c-2" }, "foreign cluster"],
    [{ protocol: { min: 3, max: 3 } }, "incompatible"],
    [{ protocol: { min: 0, max: 0 } }, "incompatible"],
    [{ version: "0.9.9" }, "incompatible"],
    [{ version: "1.0.0-rc.1" }, "incompatible"],
    [{ version: "1.0.0" }, "accepted"],
    [{ version: "1.10.0" }, "accepted"],
    [{ version: "2.0.0-beta" }, "accepted"],
    [{ version: "2.0.0" }, "incompatible"],
    [{ version: "1.0.0+build.7" }, "accepted"],
  ] satisfies [Partial<AgentIdentity>, string][])("%j is %s", (differing, verdict) => {
    expect(judgeIdentity({ ...agent, ...differing }, expected).verdict).toBe(verdict);
  });

  it("of another cluster is foreign to a broker that has none", () => {
    expect(judgeIdentity(agent, { clusterId: "", protocol: { min: 1, max: 9 } }).verdict).toBe(
      "foreign cluster",
    );
  });

  it("is rejected with the expected and the actual value", () => {
    const { reason } = judgeIdentity({ ...agent, protocol: { min: 4, max: 5 } }, expected);
    expect(reason).toBe("it supports protocol 4 to 5, and this cluster 1 to 2");
  });

  it("before a release comes in the order of semver §11", () => {
    const order = ["alpha", "alpha.1", "alpha.beta", "beta", "beta.2", "beta.11", "rc.1"];
    for (const [i, later] of order.entries())
      for (const earlier of order.slice(0, i)) {
        const limits = { clusterId: "c-1", protocol: { min: 1, max: 9 }, versionMin: `1.0.0-${later}` };
        expect(judgeIdentity({ ...agent, version: `1.0.0-${earlier}` }, limits).verdict).toBe("incompatible");
        expect(judgeIdentity({ ...agent, version: `1.0.0-${later}` }, limits).verdict).toBe("accepted");
      }
  });
});
