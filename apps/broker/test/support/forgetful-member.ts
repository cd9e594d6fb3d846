import { AlertsFsm } from "@mon/alerts/internal";

/** Preloaded into a broker: makes its alerts state machine skip the first command, so that its state diverges. */
const { apply } = AlertsFsm.prototype;

AlertsFsm.prototype.apply = (entries) => {
  AlertsFsm.prototype.apply = apply;
  return apply.call(new AlertsFsm(), entries);
};
