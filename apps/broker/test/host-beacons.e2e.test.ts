import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { BrokerProcess, logUntil } from "../../../tools/harness/broker-process.ts";
import { multicastPort } from "../../../tools/harness/multicast-port.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

it("a broker finds the cluster that it is to join by multicast, with the group's secret alone", async () => {
  await using temp = await TempDirectory.create();
  const port = await multicastPort();
  const argsOf = async (nodeId: string, secret: string): Promise<string[]> => {
    const secretFile = join(temp.path, `${nodeId}.secret`);
    await writeFile(secretFile, secret);
    const multicast = { port, secretFile, interfaces: '["127.0.0.1"]' };
    return [
      ...["--node-id", nodeId, "--peer-port", "0"],
      ...Object.entries(multicast).flatMap(([key, value]) => ["--set", `hosts.multicast.${key}=${value}`]),
    ];
  };
  const secret = "what the brokers of this test share";
  await using _first = await BrokerProcess.start({ args: [...(await argsOf("a", secret)), "--bootstrap"] });
  const stranger = logUntil("beacons arrive, but they are signed with another hosts.multicast.secret", [
    ...(await argsOf("c", "what others share with each other")),
    ...["--data-dir", join(temp.path, "c"), "--grpc-port", "0", "--http-port", "0", "--join", "multicast"],
  ]);
  await using second = await BrokerProcess.start({
    args: [...(await argsOf("b", secret)), "--join", "multicast"],
  });
  await stranger;
  const { members } = await second.admin.listMembers({});
  expect(members.map(({ facts }) => facts?.nodeId)).toEqual(["a", "b"]);
});
