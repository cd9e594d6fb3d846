/** Whether a label's name suggests that it distinguishes replicas. */
export function mayNameReplica(label: string): boolean {
  return /(^|_)replica(__|_id|_name)?$/.test(label);
}

/** Whether only senders set a label, as with Mimir's `__replica__` and the Prometheus Operator's label. Targets may have any other. */
export function isSendersOwn(label: string): boolean {
  return label.startsWith("__") || label === "prometheus_replica";
}
