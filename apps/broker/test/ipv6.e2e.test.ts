import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { AdminService } from "@mon/proto";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";

it("brokers at IPv6 addresses form a cluster, whose members say where they are as URLs do", async () => {
  const args = ["--listen", "::1", "--peer-listen", "::1", "--peer-port", "0", "--set", "store.kind=memory"];
  await using first = await BrokerProcess.start({ args: [...args, "--node-id", "a", "--bootstrap"] });
  const join = ["--node-id", "b", "--join", `[::1]:${first.peerPort}`];
  await using second = await BrokerProcess.start({ args: [...args, ...join] });
  // Connect's own client writes an IPv6 authority without brackets.
  const transport = createGrpcTransport({ baseUrl: `http://[::1]:${second.grpcPort}` });
  const { members } = await createClient(AdminService, transport).listMembers({ stale: true });
  expect(members.map(({ facts }) => facts?.peerAddress).sort()).toEqual(
    [first, second].map(({ peerPort }) => `[::1]:${peerPort}`).sort(),
  );
});
