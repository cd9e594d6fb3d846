import {
  Code,
  ConnectError,
  createClient,
  createRouterTransport,
  type ServiceImpl,
} from "@connectrpc/connect";
import { UsagePeerService } from "@mon/proto/internal";
import { expect, it, vi } from "vitest";
import { callPeers, describePeerFailure, peersOf } from "../src/peer-calls.ts";
import { type MemberGate, servePeers } from "../src/peer-service.ts";

type Handlers = ServiceImpl<typeof UsagePeerService>;

const timeoutMs = 60_000;
const gate: MemberGate = {
  assertMember(_, nodeId) {
    if (nodeId !== "self") throw new ConnectError("not a member", Code.PermissionDenied);
  },
};

/** Returns the peers of the member `self`. The members `old`, `down` and `left` behave as their ids say. */
function peersAmong(ids: string[], listLimitedHosts: Handlers["listLimitedHosts"] = () => ({})) {
  const members = new Map(["self", ...ids].map((id) => [id, { state: id === "left" ? id : "active" }]));
  const peer = (id: string) => {
    if (id === "down") throw new ConnectError("no heartbeats", Code.Unavailable);
    const transport = createRouterTransport((router) => {
      if (id !== "old")
        servePeers(router, gate, UsagePeerService, { listLimitedHosts, async *listUsage() {} });
    });
    return { client: () => createClient(UsagePeerService, transport) };
  };
  return peersOf({ nodeId: "self", state: { members }, peer }, UsagePeerService);
}

function ask(peers: ReturnType<typeof peersAmong>, call: { ids?: string[]; signal?: AbortSignal } = {}) {
  return callPeers(peers, { timeoutMs, ...call }, async (peer, { nodeId, peerId, options }) => {
    await peer.listLimitedHosts({ nodeId }, options);
    return peerId;
  });
}

it("calls the other members that have not left, and names those that fail", async () => {
  const { responses, failures } = await ask(peersAmong(["old", "c", "left", "down", "b"]));
  expect(responses).toEqual(["b", "c"]);
  expect(failures.map(describePeerFailure)).toEqual([
    "down did not respond: no heartbeats",
    expect.stringContaining("old did not respond"),
  ]);
});

it("calls only the chosen members, and none on a standalone broker", async () => {
  expect(await ask(peersAmong(["b", "left"]), { ids: ["left"] })).toEqual({
    responses: ["left"],
    failures: [],
  });
  expect(await ask(peersOf(undefined, UsagePeerService))).toEqual({ responses: [], failures: [] });
});

it("sends the timeout, and ends a call that hangs when the signal is aborted", async () => {
  const abort = new AbortController();
  let remainingMs: number | undefined;
  const peers = peersAmong(["b"], (_, context) => {
    remainingMs = context.timeoutMs();
    abort.abort();
    return new Promise(() => {});
  });
  expect((await ask(peers, { signal: abort.signal })).failures).toMatchObject([{ peerId: "b" }]);
  expect(remainingMs).toBeLessThanOrEqual(timeoutMs);
});

it("refuses the calls and streams of a broker that is not a member", async () => {
  const handler = vi.fn(() => ({}));
  const peer = peersAmong(["b"], handler).peerOf("b");
  const refusal = { code: Code.PermissionDenied };
  await expect(peer.listLimitedHosts({ nodeId: "other" })).rejects.toMatchObject(refusal);
  await expect(peer.listUsage({ nodeId: "other" })[Symbol.asyncIterator]().next()).rejects.toMatchObject(
    refusal,
  );
  expect(handler).not.toHaveBeenCalled();
});
