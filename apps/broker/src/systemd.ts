import { spawn } from "node:child_process";

/** Notifies systemd that the broker is ready, if it runs in a unit of `Type=notify`. */
export function notifySystemd(): void {
  if (process.env.NOTIFY_SOCKET === undefined) return;
  // Node does not support the Unix datagram socket that systemd listens on. If the command is missing, systemd reports a timeout.
  spawn("systemd-notify", ["--ready"], { stdio: "ignore" }).on("error", () => {});
}
