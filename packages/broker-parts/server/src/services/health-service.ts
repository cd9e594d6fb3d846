import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { type Health, HealthCheckResponse_ServingStatus as ServingStatus } from "@mon/proto/grpc";
import { stopping } from "@mon/rpc";
import type { Lifecycle } from "../lifecycle.ts";

/** How often a watched status is checked, in milliseconds. */
const watchIntervalMs = 500;

/** `grpc.health.v1.Health`, for the whole server (`""`) and each of its services. */
export function createHealthService(
  lifecycle: Lifecycle,
  services: ReadonlySet<string>,
): ServiceImpl<typeof Health> {
  const status = async (): Promise<ServingStatus> =>
    (await lifecycle.health()).isReady ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
  const isKnown = (service: string): boolean => service === "" || services.has(service);
  return {
    async check({ service }) {
      if (!isKnown(service))
        throw new ConnectError(`unknown service ${service.slice(0, 128)}`, Code.NotFound);
      return { status: await status() };
    },

    async *watch({ service }, context) {
      const { draining } = lifecycle;
      const waking = AbortSignal.any([context.signal, draining]);
      let sent: ServingStatus | undefined;
      while (!context.signal.aborted) {
        const current = isKnown(service) ? await status() : ServingStatus.SERVICE_UNKNOWN;
        if (current !== sent) yield { status: current };
        sent = current;
        // The watcher knows that the broker stops, so its call may end.
        if (draining.aborted && sent !== ServingStatus.SERVING) throw stopping();
        await delay(watchIntervalMs, undefined, { signal: waking }).catch(() => {
          // Only the signals end the wait early; the loop sees them.
        });
      }
    },
  };
}
