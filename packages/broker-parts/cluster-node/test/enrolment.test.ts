import { Code, ConnectError } from "@connectrpc/connect";
import { describe, expect, it } from "vitest";
import { Enrolment } from "../src/access/enrolment.ts";
import type { ClusterMember } from "../src/cluster-member.ts";

/** Broker `a` without the authority's key, among others that answer with their authority, or do not. */
function enrolmentAmong(others: Readonly<Record<string, string | undefined>>): Enrolment {
  const members = ["a", ...Object.keys(others)].map((nodeId) => {
    return [nodeId, { nodeId, state: "active", agentAddress: `${nodeId}:7400` }] as const;
  });
  const node = {
    nodeId: "a",
    state: { members: new Map(members) },
    peer: (nodeId: string) => ({
      client: () => ({
        getAuthority: async () => {
          const certificate = others[nodeId];
          if (certificate === undefined) throw new ConnectError("no answer", Code.Unavailable);
          return { certificate };
        },
      }),
    }),
  };
  return new Enrolment({
    cluster: { ...node, peers: node } as unknown as ClusterMember,
    authority: undefined,
    audit: { acted: () => {}, refused: () => {} } as never,
    now: () => 0,
  });
}

describe("the broker that signs certificates for one without the key", () => {
  it("is the first by id that has the authority's key", async () => {
    const enrolment = enrolmentAmong({ d: "PEM of d", c: "PEM of c", b: "", e: undefined });
    expect(await enrolment.findSigner()).toEqual({
      nodeId: "c",
      agentAddress: "c:7400",
      certificate: "PEM of c",
    });
  });

  it("is missing when none has the key: the refusal names those that did not answer, and what to do", async () => {
    await expect(enrolmentAmong({ b: "", c: undefined }).findSigner()).rejects.toMatchObject({
      code: Code.FailedPrecondition,
      rawMessage:
        "no broker has the authority's key; no answer from c: set cluster.tls.caKeyFile on one of them, or run monctl tls issue " +
        "broker where ca.key is",
    });
  });
});
