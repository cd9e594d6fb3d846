import { bodyBytesMax, type HttpReading } from "@mon/hostmgr/internal";
import { exchange } from "./http-exchange.ts";

/**
 * GETs a URL from an address, and reads at most {@link bodyBytesMax} bytes of the body. Follows no redirect.
 *
 * @throws {HostIoError} HOST_IO_NO_ANSWER, HOST_IO_BAD_ANSWER; or the signal's reason
 */
export async function getOnce(url: URL, address: string, signal: AbortSignal): Promise<HttpReading> {
  const { status, body } = await exchange({ method: "GET", url, address, bodyBytesMax }, signal);
  return { status, body };
}
