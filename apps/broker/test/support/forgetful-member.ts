import { AlertsFsm } from "@mon/alerts/agreed";

/** Preloaded into a broker: its state machine of alerts has a bug, and leaves out the first command that it is to apply. */
const { apply } = AlertsFsm.prototype;

AlertsFsm.prototype.apply = (entries) => {
  AlertsFsm.prototype.apply = apply;
  return apply.call(new AlertsFsm(), entries);
};
