import type { Http2Server } from "node:http2";

/** @deprecated Does nothing. `withHeaderLimits` sets the limits, and Node resets the stream or closes the connection beyond them. */
export function filterHeaders(_server: Http2Server): void {}
