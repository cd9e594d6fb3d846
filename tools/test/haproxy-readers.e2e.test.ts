import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePorts } from "../harness/free-port.ts";
import { environmentOf } from "../harness/kubernetes/load-balancer.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { waiting } from "../harness/waiting.ts";
import { findProgram } from "../setup.mjs";

const haproxy = findProgram("haproxy");

// The brokers are simulated, so that each can have another readiness. The broker's own tests cover its two paths.
test.runIf(haproxy !== undefined)(
  "HAProxy uses brokers that can only read while none is ready to write",
  async () => {
    const [grpcPort, httpPort, ...ports] = await freePorts(5);
    const readyPaths = [[], ["/readyz/read"], ["/readyz/read"]];
    for (const [i, port] of ports.entries()) {
      const server = createServer({ keepAliveTimeout: 0 }, ({ url = "" }, response) =>
        response.writeHead(url === "/" || readyPaths[i]!.includes(url) ? 200 : 503).end(`mon-${i + 1}`),
      );
      await once(server.listen(port, "127.0.0.1"), "listening");
      onTestFinished(() => void server.close());
    }
    await using temp = await TempDirectory.create();
    const file = join(temp.path, "haproxy.cfg");
    const shipped = await readFile(new URL("../../deploy/haproxy/haproxy.cfg", import.meta.url), "utf8");
    const config = shipped
      .replace(/ port 7480 check-ssl verify required ca-file \S+/, "")
      .replace("bind :7400", `bind 127.0.0.1:${grpcPort}`)
      .replace("bind :7480", `bind 127.0.0.1:${httpPort}`)
      .replaceAll(/mon-(\d)\.example\.org:\d+/g, (_, n) => `127.0.0.1:${ports[n - 1]}`);
    await writeFile(file, config);
    const balancer = spawn(haproxy!, ["-db", "-f", file], { env: environmentOf(haproxy!), stdio: "ignore" });
    onTestFinished(() => void balancer.kill());
    const expectBroker = (name: RegExp): Promise<void> =>
      vi.waitFor(async () => {
        for (const port of [grpcPort, httpPort])
          expect(
            await (
              await fetch(`http://127.0.0.1:${port}/`, { method: "POST", headers: { connection: "close" } })
            ).text(),
          ).toMatch(name);
      }, waiting);

    await expectBroker(/mon-[23]/);
    // HAProxy closes a connection without a response if its check of that broker has just failed.
    const toReader = await vi.waitFor(async () => {
      const socket = connect(grpcPort!, "127.0.0.1").on("error", () => {});
      socket.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
      await once(socket, "data", { signal: AbortSignal.timeout(10_000) });
      return socket;
    }, waiting);

    readyPaths[0] = ["/readyz", "/readyz/read"];
    await expectBroker(/mon-1/);
    await vi.waitFor(() => expect(toReader.closed).toBe(true), { timeout: 20_000 });
  },
);
