/** The integrations that deliver notifications, for mon's own packages. Callers supply the I/O. */
export {
  type GroupNotification,
  type Integration,
  type RateLimit,
  RefusalError,
  type SendMessage,
} from "./receivers/integration.ts";
