import net from "node:net";
import { formatHostAndPort } from "@mon/base/internal";
import type { ScanDialer } from "@mon/hostmgr/hosts";
import type { DialOptions, ProbeOutcome } from "@mon/hostmgr/internal";
import { HostIoError } from "./errors.ts";
import { getOnce } from "./http-probe.ts";

/** Errors of a machine without free sockets, ports or buffers. */
const exhaustion: ReadonlySet<string | undefined> = new Set([
  "EMFILE",
  "ENFILE",
  "ENOBUFS",
  "ENOMEM",
  "EADDRNOTAVAIL",
  "EAGAIN",
]);

/** Where agents serve their identity. */
const identifyPath = "/identify";

/**
 * Connects for scans. It does not check addresses: the caller decides which ones may be connected to.
 */
export function createScanDialer(): ScanDialer {
  return {
    probe: probePort,
    async identify(address, port, { timeoutMs, signal }) {
      const url = new URL(`http://${formatHostAndPort({ host: address, port })}${identifyPath}`);
      const timeout = AbortSignal.timeout(timeoutMs);
      try {
        const { status, body } = await getOnce(url, address, AbortSignal.any([signal, timeout]));
        if (status === 200) return body;
        throw new HostIoError("HOST_IO_BAD_ANSWER", `expected status 200, got ${status}`);
      } catch (error) {
        if (timeout.aborted && !signal.aborted)
          throw new HostIoError("HOST_IO_NO_ANSWER", `no answer in ${timeoutMs} ms`, { cause: error });
        throw error;
      }
    },
  };
}

function probePort(address: string, port: number, { timeoutMs, signal }: DialOptions): Promise<ProbeOutcome> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(signal.reason);
      return;
    }
    const socket = net.connect({ host: address, port, family: address.includes(":") ? 6 : 4 });
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    };
    const abort = (): void => {
      end();
      socket.destroy();
      reject(signal.reason);
    };
    const timer = setTimeout(() => {
      end();
      socket.destroy();
      resolve("silent");
    }, timeoutMs);
    signal.addEventListener("abort", abort);
    socket.once("connect", () => {
      end();
      // After a normal close, thousands of sockets would stay in TIME_WAIT on this side. A reset avoids that.
      socket.resetAndDestroy();
      resolve("open");
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      end();
      resolve(outcomeOf(error));
    });
  });
}

/** A reset shows that a host is there, as a refused connection does. All other errors count as silence. */
function outcomeOf({ code }: NodeJS.ErrnoException): ProbeOutcome {
  if (exhaustion.has(code)) return "exhausted";
  return code === "ECONNREFUSED" || code === "ECONNRESET" ? "refused" : "silent";
}
