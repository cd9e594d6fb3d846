import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { until } from "../../../tools/harness/until.ts";
import { resolveServersOptions } from "../src/options.ts";
import { openServers } from "../src/servers/redis-servers.ts";
import { ServerLinks } from "../src/servers/server-links.ts";
import { startScripted } from "./support/scripted-server.ts";
import { admin, encoded } from "./support/servers.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();

function sockets(): number {
  return process.getActiveResourcesInfo().filter((name) => name === "TCPSocketWrap").length;
}

test("closed servers leave no socket open, though one hangs that was being asked", async () => {
  await server.redis.ping();
  const before = sockets();
  const servers = await openServers(server.options);
  await admin({ port: server.redis.options.port! }, "CLIENT", "PAUSE", "3000", "ALL");
  const facts = servers.refreshFacts();
  await nextTurn();
  await servers.close();
  await expect(facts).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  // The deadline is below the two seconds after which the socket would close anyway.
  await until("no socket", () => sockets() <= before, 1_500);
});

test("closed links leave no socket open that was being made ready", async () => {
  let asked = 0;
  let ended = 0;
  const address = await startScripted(([name], socket) => {
    if (name !== "SCRIPT") return "+OK\r\n";
    asked++;
    socket.once("close", () => ended++);
    return undefined;
  });
  const options = resolveServersOptions({ cluster: [`127.0.0.1:${address.port}`] });
  const { connectTimeoutMs, commandTimeoutMs: replyTimeoutMs, bulkBytesMax, name } = options;
  const link = { connectTimeoutMs, replyTimeoutMs, bulkBytesMax, name };
  const links = new ServerLinks(
    address,
    { ...options, purpose: "write", connections: 1, link },
    {
      prepare: async (link) => {
        const { commands, count } = encoded("SCRIPT LOAD x");
        await link.send(commands, count);
      },
      random: Math.random,
      onOpened: () => {},
      onFailed: () => {},
    },
  );
  await until("a link that is being made ready", () => asked === 1);
  links.close();
  // The deadline is below the five seconds after which it would time out anyway.
  await until("its end", () => ended === 1, 3_000);
});
