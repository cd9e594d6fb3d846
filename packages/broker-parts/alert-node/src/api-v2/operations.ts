/** The operations of Alertmanager's API. They are listed apart from their implementation, which a broker loads on first use. */
export const apiOperations = [
  "GET /api/v2/status",
  "GET /api/v2/receivers",
  "GET /api/v2/alerts",
  "POST /api/v2/alerts",
  "GET /api/v2/alerts/groups",
  "GET /api/v2/silences",
  "POST /api/v2/silences",
  "GET /api/v2/silence/{key}",
  "DELETE /api/v2/silence/{key}",
] as const;

export type ApiOperation = (typeof apiOperations)[number];
