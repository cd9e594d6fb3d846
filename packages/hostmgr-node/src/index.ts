/**
 * The sockets, files and processes that `@mon/hostmgr` needs, for Node.js.
 *
 * @packageDocumentation
 */

export { systemClock } from "@mon/base/node";
export { AddressChooser, type AddressPolicy } from "./checked-address.ts";
export { HostIoError, type HostIoErrorCode } from "./errors.ts";
export { HostFile, type HostFileOptions } from "./host-file.ts";
export { MulticastSocket, type MulticastSocketOptions } from "./multicast-socket.ts";
export { createNodeProbes, type NodeProbesOptions } from "./node-probes.ts";
export { ProcessProvider, type ProcessProviderOptions } from "./providers/process-provider.ts";
export type { RetryOptions } from "./providers/retrying-service.ts";
export { WebhookProvider, type WebhookProviderOptions } from "./providers/webhook-provider.ts";
export { createScanDialer } from "./scan-dialer.ts";
