import { Code, ConnectError } from "@connectrpc/connect";
import { expect, it } from "vitest";
import { HostOwners } from "../src/host-owners.ts";

/** Changes and fetches a host whose owner fails with an error, and returns both failures. */
function failuresWith(error: Error) {
  const fail = () => Promise.reject(error);
  const owners = new HostOwners({
    nodeId: "a",
    peers: { ownerOf: () => "b", send: fail, find: fail } as never,
    apply: () => "not owner",
    accept: async () => "not owner",
    host: () => undefined,
    now: () => 0,
    sendEveryMs: 500,
  });
  const calls = [owners.send({ key: "web-1", is: "labels", labels: new Map() }), owners.find("web-1")];
  return Promise.all(calls.map((call) => call.catch((thrown) => thrown)));
}

it.for([
  ["connect ECONNREFUSED 127.0.0.1:7401", Code.Unavailable],
  ["the operation timed out", Code.DeadlineExceeded],
  ["read ECONNRESET", Code.Aborted],
] as const)(
  "names the owner that does not respond, and lets the client retry: %s",
  async ([reason, code]) => {
    const rawMessage = expect.stringContaining(
      `broker b, which watches this host, does not respond (${reason})`,
    );
    for (const failure of await failuresWith(new ConnectError(reason, code)))
      expect(failure).toMatchObject({ code: Code.Unavailable, rawMessage });
  },
);

it("passes on the owner's own refusal", async () => {
  const refusal = new ConnectError("too many labels", Code.InvalidArgument);
  expect(await failuresWith(refusal)).toEqual([refusal, refusal]);
});
